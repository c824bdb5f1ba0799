"""However staff and members interleave their work on a draft, no sentence is lost or duplicated."""

import re
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from itertools import count

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from portal import db
from portal.campaigns.service import load_campaign
from portal.core.errors import Conflict
from portal.identity.people.service import create_person
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat
from tests.support.client import Page
from tests.support.drafting.word_editor import WordSimulator
from tests.support.scenario import STAFF, build_scenario
from tests.support.scenarios.shared_draft import SharedDraft
from tests.support.tiers import SOAK

PARAGRAPHS = (
    "Ferries pay 11 pounds for each berth. The survey took 12 weeks. Nobody asked our 13 members.",
    "We ask you to wait for 14 months. Publish all 15 reports on dredging.",
    "About 16 jobs depend on the north quay. Reply within 17 days.",
)
ADDITIONS = ("Storms closed the lock {} times.", "Only {} cranes still work.", "Pilots charge {} guineas.")
ENDINGS = ("of it fell by {} tonnes.", "night shifts lost {} hours.", "tugboat crews quit {} weeks ago.")
ACTIONS = (
    *(
        "save",
        "move",
        "return_file",
        "return_file",
        "undo_in_word",
        "download",
        "readdress",
        "readdress_in_word",
    ),
    *("propose", "propose_in_word", "accept", "accept", "adapt", "reject", "publish"),
)
STEPS = st.tuples(
    st.sampled_from(ACTIONS),
    st.integers(0, 1),
    st.sampled_from(("reword", "split", "join", "split_and_reword", "join_and_reword", "add", "delete")),
    st.integers(0, 41),
)


def list_sentences(text):
    return re.findall(r"[A-Z][^.\n{]*\.", text)


def read_body(word):
    return "\n".join(word.texts()).partition("Fees\n")[2]


def find_moved_sentence(paragraphs, sentence):
    """Return the sentence beside the break after *sentence* on its shorter side, which is the one to move."""
    n = next(n for n, paragraph in enumerate(paragraphs) if sentence in paragraph)
    end = paragraphs[n].index(sentence) + 1
    before, after = paragraphs[n][:end], paragraphs[n][end:] or paragraphs[n + 1]
    return sentence if len("".join(before)) < len("".join(after)) else after[0]


@dataclass
class Edit:
    """A change to a text, and the sentences that it removes and adds."""

    kind: str
    sentence: str
    removed: tuple[str, ...] = ()
    added: tuple[str, ...] = ()

    @property
    def rewords_moved_sentence(self):
        return self.kind in {"split", "join"} and bool(self.added)

    def apply_to_source(self, source):
        old, new = {
            "reword": (self.sentence, "".join(self.added)),
            "split": (f"{self.sentence} ", f"{self.sentence}\n\n"),
            "join": (f"{self.sentence}\n\n", f"{self.sentence} "),
            "add": (self.sentence, "\n\n".join([self.sentence, *self.added])),
            "delete": (f"{self.sentence} ", ""),
        }[self.kind]
        source = source.replace(old, new)
        return source.replace(*self.removed, *self.added) if self.rewords_moved_sentence else source

    def apply_in_word(self, word):
        paragraph = word.find(self.sentence)
        end = word.live(paragraph).index(self.sentence) + len(self.sentence)
        if self.kind == "reword":
            word.replace(*(re.search(r" \d+ ", text)[0] for text in (self.sentence, *self.added)))
        elif self.kind == "split":
            word.enter(paragraph, end + 1)
        elif self.kind == "join":
            word.type(paragraph, end, " ")
            word.join(paragraph)
        elif self.kind == "add":
            word.add(paragraph, *self.added)
        else:
            word.delete(paragraph, end - len(self.sentence), end + 1)
        if self.rewords_moved_sentence:
            word.replace(*(text.partition(" ")[2][:-1] for text in (*self.removed, *self.added)))
        return word.save()


class Team:
    """Two staff and two members. Each of the staff has an editor and a Word file open, which grow stale.

    A user who is shown a conflict presses Save once more, and then gives up the edit and the file.
    ``expected`` and ``recipient`` hold what was saved or accepted.
    """

    def __init__(self, draft, colleague):
        self.draft, self.staff = draft.start(*PARAGRAPHS), (draft.staff, colleague)
        self.expected, self.numbers, self.proposed = set(list_sentences(draft.text)), count(100), {}
        self.accepted, self.undo = set(), {}
        self.recipient = {"office": "Berth Office 1", "address": "2 Quay Street"}
        url, values = Page(draft.staff.get(f"{draft.path}/edit")).read_button("Save")
        assert (
            draft.staff.post(
                url, data=values | {"block_en": self.block, "is_same_recipient": "yes"}
            ).status_code
            == 303
        )
        self.editors = [client.get(f"{draft.path}/edit") for client in self.staff]
        self.files = [draft.download(client) for client in self.staff]

    @property
    def block(self):
        return "{office}\nHarbour Board\n{address}".format_map(self.recipient)

    def choose_edit(self, text, kind, pick):
        kind, _, rewords = kind.partition("_and_")
        paragraphs = [found for line in text.splitlines() if (found := list_sentences(line))]
        inner = [sentence for paragraph in paragraphs for sentence in paragraph[:-1]]
        last = [paragraph[-1] for paragraph in paragraphs]
        choices = {"reword": inner + last, "split": inner, "delete": inner, "join": last[:-1], "add": last}[
            kind
        ]
        if not choices:
            return self.choose_edit(text, "reword", pick)
        sentence, number = choices[pick % len(choices)], next(self.numbers)
        if rewords:
            moved = find_moved_sentence(paragraphs, sentence)
            ending = ENDINGS[number % len(ENDINGS)].format(number)
            return Edit(kind, sentence, (moved,), (f"{moved.split()[0]} {ending}",))
        added = {
            "reword": (re.sub(r"\d+", str(number), sentence),),
            "add": (ADDITIONS[number % len(ADDITIONS)].format(number),),
        }
        return Edit(kind, sentence, (sentence,) if kind in {"reword", "delete"} else (), added.get(kind, ()))

    def record(self, edit):
        self.expected = self.expected.difference(edit.removed).union(edit.added)

    def save(self, who, kind, pick):
        url, values = Page(self.editors[who]).read_button("Save")
        source = values["text_en"].replace("\r\n", "\n")
        edit = self.choose_edit(source, kind, pick)
        response = self.staff[who].post(url, data=values | {"text_en": edit.apply_to_source(source)})
        assert response.status_code in {303, 409}
        if response.status_code == 303:
            self.record(edit)
        else:
            self.insist(who, response, edit)
        self.editors[who] = self.staff[who].get(url)

    def insist(self, who, page, edit):
        """Press Save again if the conflict's text has two wordings of one sentence."""
        if "conflicting edits" not in page.text:
            return
        url, values = Page(page).read_button("Save")
        wordings = {re.sub(r"\d+", "", text) for text in edit.removed if edit.kind == "reword"}
        rivals = {text for text in self.expected - {*edit.removed} if re.sub(r"\d+", "", text) in wordings}
        if rivals and {*rivals, *edit.added} <= {*list_sentences(values["text_en"])}:
            assert self.staff[who].post(url, data=values).status_code == 409, "both versions were saved"

    def move(self, who, _kind, _pick):
        url, values = Page(self.editors[who]).read_button("Save")
        subject, first, *others = values["text_en"].replace("\r\n", "\n").strip().split("\n\n")
        moved = "\n\n".join([subject, *others, first])
        assert self.staff[who].post(url, data=values | {"text_en": moved}).status_code in {303, 409}
        self.editors[who] = self.staff[who].get(url)

    def download(self, who, *_choices):
        self.files[who] = self.draft.download(self.staff[who])
        self.undo.pop(who, None)

    def upload(self, who, data, edit):
        """Upload and save a file, which stays open in Word. Return False after a conflict."""
        page = self.draft.upload(data, self.staff[who])
        if "Change the earlier edits" in page.text:  # Each editor has their own file.
            url, values = Page(page).read_button("Change the earlier edits")
            page = self.staff[who].post(url, data=values)
        assert page.status_code in {200, 409}
        if page.status_code == 200:
            url, values = Page(page).read_button("Save")
            page = self.staff[who].post(url, data=values | {"is_same_recipient": "yes"})
            assert page.status_code == 303 or (edit.kind == "readdress" and "Someone else" in page.text)
        else:
            self.insist(who, page, edit)
        if page.status_code == 303:
            self.record(edit)
        else:
            self.download(who)
        return page.status_code == 303

    def return_file(self, who, kind, pick):
        word = self.files[who]
        edit = self.choose_edit(read_body(word), kind, pick)
        self.undo[who] = word.save(), Edit("undo", "", edit.added, edit.removed)
        self.upload(who, edit.apply_in_word(word), edit)

    def undo_in_word(self, who, *_choices):
        if who in self.undo:
            data, edit = self.undo.pop(who)
            self.files[who] = WordSimulator(data)
            self.upload(who, data, edit)

    def readdress(self, who, _kind, pick):
        name = list(self.recipient)[pick % 2]
        self.recipient[name] = re.sub(r"\d+", str(next(self.numbers)), self.recipient[name])
        url, values = Page(self.staff[who].get(f"{self.draft.path}/edit")).read_button("Save")
        assert (
            self.staff[who]
            .post(url, data=values | {"block_en": self.block, "is_same_recipient": "yes"})
            .status_code
            == 303
        )

    def readdress_in_word(self, who, _kind, pick):
        name, word = list(self.recipient)[pick % 2], self.files[who]
        old = re.search(re.sub(r"\d+", "[0-9]+", self.recipient[name]), "\n".join(word.texts()))[0]
        new = re.sub(r"\d+", str(next(self.numbers)), old)
        for node in word.find(old).iter("{*}t"):
            node.text = node.text.replace(old, new)
        self.undo.pop(who, None)
        is_saved = self.upload(who, word.save(), Edit("readdress", ""))
        assert not is_saved or old == self.recipient[name], "a colleague's correction was overwritten"
        if is_saved:
            self.recipient[name] = new

    def load_recipient(self):
        addressee = db.fetch(load_campaign, self.draft.scenario.campaign_id).addressee
        return "\n".join(addressee["blocks"]["en"]["lines"])

    def propose(self, who, _kind, pick):
        blocks = list(self.draft.revision.document.iter_blocks("en"))
        number = pick % len(blocks)
        edit = self.choose_edit(blocks[number].text, "reword", pick // len(blocks))
        url = self.draft.propose({edit.sentence: edit.added[0]}, company=who, paragraph=number)
        self.proposed[url.removeprefix("/proposals/")] = edit

    def propose_in_word(self, who, kind, pick):
        word = WordSimulator(self.draft.companies[who].get(f"/revisions/{self.draft.revision.id}.docx").data)
        edit = self.choose_edit(read_body(word), kind, pick)
        self.draft.propose_word_file(edit.apply_in_word(word), who)
        self.proposed = {proposal.id: edit for proposal in self.draft.list_proposals()} | self.proposed

    def accept(self, who, _kind, pick, decision="accept"):
        if ids := [proposal.id for proposal in self.draft.list_proposals() if proposal.is_open]:
            chosen = ids[pick % len(ids)]
            token = Page(self.editors[who]).read_button("Save").values
            values = {name: value for name, value in token.items() if name in {"csrf_token", "acting_seat"}}
            response = self.staff[who].post(
                f"/proposals/{chosen}/{decision}", data=values | {"reason": "No."}
            )
            assert response.status_code in {303, 409}
            if any(item.id == chosen and item.state == "accepted" for item in self.draft.list_proposals()):
                self.record(self.proposed[chosen])
                self.accepted.add(chosen)

    def adapt(self, who, _kind, pick):
        """Accept a proposal with one more sentence, after the other user has saved an edit."""
        proposals = [item for item in self.draft.list_proposals() if item.is_open]
        if not proposals:
            return
        chosen = proposals[pick % len(proposals)].id
        page = self.staff[who].get(f"/proposals/{chosen}/adapt")
        if "Accept wording" not in page.text or "Where both change" in page.text:
            return
        url, values = Page(page).read_button("Accept wording")
        self.save(1 - who, "reword", pick)
        added = f"Dues rose {next(self.numbers)} times."
        response = self.staff[who].post(url, data=values | {"text": f"{values['text']} {added}"})
        if any(item.id == chosen and not item.is_open for item in self.draft.list_proposals()):
            self.record(self.proposed[chosen])
            self.expected.add(added)
        else:
            assert added in response.text, "the typed wording was lost"

    def reject(self, who, kind, pick):
        self.accept(who, kind, pick, "decline")

    def publish(self, *_choices):
        with suppress(Conflict):  # Nothing has changed.
            self.draft.publish()


@pytest.fixture
def users(app):
    scenario = build_scenario(2)
    person = db.run(create_person, scenario.staff, name="Ida Quay", email="ida@guild.example", language="en")
    return SharedDraft(app, scenario), client_with_new_seat(app, make_actor(*STAFF, person_id=person.id))


@pytest.mark.variation
@settings(max_examples=200 if SOAK else 6)
@example([("propose_in_word", 0, "split_and_reword", 0), ("reject", 0, "", 0), ("accept", 0, "", 0)])
@example([("propose_in_word", 0, "join_and_reword", 1), ("accept", 0, "", 0)])
@example([("return_file", 0, "add", 0), ("return_file", 1, "reword", 4), ("undo_in_word", 0, "", 0)])
@example([("readdress", 1, "", 1), *[("readdress_in_word", 0, "", pick) for pick in (0, 0, 1)]])
@example([("save", 0, "reword", 0), ("save", 1, "reword", 0)])
@example([("move", 0, "", 0), ("return_file", 1, "reword", 0), ("return_file", 0, "reword", 0)])
@example([("propose_in_word", 0, "split_and_reword", 0), ("adapt", 0, "", 0)])
@given(st.lists(STEPS, min_size=14, max_size=24))
def test_draft_has_each_saved_or_accepted_sentence_once_and_no_other(users, steps):
    team = Team(*users)
    for action, *choices in steps:
        getattr(team, action)(*choices)
        assert Counter(list_sentences(team.draft.text)) == Counter(team.expected), (action, team.draft.text)
        assert team.load_recipient() == team.block
    for proposal in team.draft.list_proposals():
        if proposal.id in team.accepted and team.expected.issuperset(team.proposed[proposal.id].added):
            assert proposal.state == "accepted", "a change that is in the draft must not be reopened"
