"""A small case for testing what each edition and member may see."""

import json
from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta
from typing import Any

from portal import db
from portal.core.permissions import Role
from portal.letters.preflight.service import check_round
from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from portal.rehearsal.scenario import submit_works_file
from tests.support import evidence
from tests.support.app import client_of
from tests.support.issuing import preview_record
from tests.support.scenario import CONSENTS, build_scenario, start_of_minute

HIDDEN = {**CONSENTS, "naming": "unnamed", "listing": "withheld"}


class Campaign:
    """Three members with real works lists. The first signs publicly and the second unnamed."""

    def __init__(self, app):
        self.app, self.installation = app, app.extensions["rensho-installation"]
        self.scenario = build_scenario(3, officers=1, at=start_of_minute())
        self.scenario.submissions.clear()
        self.staff = self.scenario.staff

    def manager(self, n):
        return replace(
            self.scenario.signatories[self.scenario.member_ids[n]], roles=frozenset({Role.manager})
        )

    def list_works(self, n, *titles):
        data = "title,kind,year\n" + "".join(f"{title},film,2020\n" for title in titles)
        submission = submit_works_file(self.manager(n), self.scenario.campaign_id, data.encode(), "works.csv")
        self.scenario.submissions[self.scenario.member_ids[n]] = submission

    def add_sentence(self, sentence):
        self.scenario.publish(change=lambda _code, text: f"{text.rstrip()} {sentence}\n")

    def draft_follow_up(self, sentence):
        """Start a follow-up with the last round's text and one more sentence."""
        self.scenario.start_follow_up()
        self.add_sentence(sentence)

    def add_exhibit(self, title, file_name="clip.txt", **options):
        content = {"title": {"en": title, "ja": title}, "data": title.encode(), "file_name": file_name}
        source = {
            "captured_at": self.staff.at - timedelta(days=1),
            "url": f"https://video.example/{len(title)}",
        }
        evidence.add(self.scenario, self.installation.files, self.staff, **content, **source, **options)

    def open(self, rule="2"):
        self.scenario.open(rule, deadline=self.staff.at + timedelta(days=7))

    def vote(self, rule="2"):
        self.open(rule)
        self.scenario.sign(0)
        self.scenario.sign(1, consents=HIDDEN)

    def reserve(self, **options):
        self.scenario.close()
        self.scenario.countersign()
        return self.scenario.reserve(self.installation, **options)

    def issue(self, **options):
        self.scenario.close()
        return self.scenario.issue(self.installation, **options)

    def list_questions(self):
        """Return the findings for the passages that the officer could keep."""
        findings = db.read(
            check_round, self.staff, round_id=self.scenario.round.id, installation=self.installation
        )
        return [finding for finding in findings if finding.code == "passage"]

    def build_record(self):
        return preview_record(self.staff, self.scenario.round.id, self.installation)

    def project(self):
        """Return the public edition's record and schedule as they would be now, as one text."""
        record, listed_works = self.build_record()
        projection, schedule = project_record(record, EditionKind.public, listed_works)
        return json.dumps(projection, ensure_ascii=False) + schedule.decode()

    def read(self, actor, page=""):
        """Return a page of the round as *actor* sees it."""
        return client_of(self.app, actor).get(f"/rounds/{self.scenario.round.id}{page}").text

    def read_as(self, n):
        """Return the signing page as the signatory of member *n* sees it."""
        return self.read(self.scenario.signatories[self.scenario.member_ids[n]], "/sign")


def list_disclosed(full: Mapping[str, Any], edition: EditionKind) -> tuple[tuple[str, str], ...]:
    """Return the distinct ``(part, term)`` pairs that *edition* must not show, without mere warnings."""
    disclosures = (found for found in find_disclosures(full) if found.effect is not Effect.warns)
    return tuple(dict.fromkeys((found.part, found.term) for found in disclosures if found.edition is edition))


def mention(portal, name):
    """Publish a revision whose English text ends with *name*."""
    portal.scenario.publish(
        change=lambda code, text: f"{text}\n\n{name if code == 'en' else '以上の通り'} agrees.\n"
    )
