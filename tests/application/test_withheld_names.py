"""Every form and API operation of staff either stops a withheld name, or is listed with its reason.

Company 1 signs unnamed. What members type is never searched, because a refusal would reveal the secret.
A new route fails until it has a `Probe` here or a line in `unsearched_routes`.
"""

import base64
import io
import json
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import count
from urllib.parse import parse_qs, urlsplit
from zoneinfo import ZoneInfo

import lxml.html
import pytest

from portal import db
from portal.api.auth.tokens import create_token
from portal.api.rest.scopes import Scope
from portal.core.permissions import POLICY, STAFF_ROLES
from portal.correspondence import service as correspondence
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment
from portal.correspondence.inquiries import raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.text_review import list_texts_to_check
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import working_copy
from portal.drafting.discussion import policy, proposals
from portal.drafting.discussion.comments import add_comment
from portal.drafting.service import load_revision
from portal.drafting.visibility import Audience, SharingMode
from portal.evidence.service import load_exhibits
from portal.members.setup.settings import get_time_zone
from portal.sending.drafts import save_signers
from portal.sending.signers import Signer
from portal.web.access import PUBLIC, get_endpoint_access
from tests.application.unsearched_routes import UNSEARCHED
from tests.support.app import client_of
from tests.support.correspondence.rows import record_shared_response
from tests.support.disclosure import Campaign
from tests.support.drafting.word_editor import WordSimulator
from tests.support.pdf_files import make_pdf

NAME = "Company 1, Inc."
_NUMBERS = count(1000)


@dataclass(frozen=True)
class Pdf:
    """The value of a probe's field that takes a file. The name is on its page."""

    def build(self, text, *, is_api):
        data = make_pdf(text)
        if is_api:
            return {"name": "file.pdf", "content": base64.b64encode(data).decode()}
        return io.BytesIO(data), "file.pdf"


@dataclass(frozen=True)
class Probe:
    """A request that is valid with `data`, and is sent once for each of the `fields` with the name in it.

    A field is a name, or a name and a template for its value. `{text}` is the sentence with the name, and
    other placeholders are the stage's values. In `data`, `{text}` is a harmless one. A form starts with the
    values that its own page gives it.
    """

    endpoint: str
    fields: str | dict
    data: dict = field(default_factory=dict)


EXHIBIT = {"title": {"en": "{text}"}, "file": {"name": "clip.txt", "content": "Y2xpcA=="}}
DESCRIPTION = {"title": {"en": "{text}"}, "note": {"en": "{text}"}, "prompt": "{text}", "product": "{text}"}
SHARED = {"audience": "participants"}
SIGNING = (
    Probe("campaigns.edit", "title_en summary_en"),
    Probe("drafting.comment", "text", SHARED),
    Probe("drafting.answer", "text", SHARED),
    Probe(
        "drafting.propose",
        "en-text en-reason",
        {"en-kind": "insert", "en-text": "More.", "en-audience": "participants"},
    ),
    Probe("drafting.take_word", "name", {**SHARED, "file": "{word_file}", "take": "change-0"}),
    Probe("drafting.moderate_comment", "reason"),
    Probe("drafting.moderate_proposal", "reason"),
    Probe("drafting.decline", "reason"),
    Probe("drafting.adapt", "text reason"),
    Probe("evidence.new", "title_en note_en prompt product", {"title_en": "{text}", "file": Pdf()}),
    Probe("evidence.new", {"file": Pdf()}, {"title_en": "Figures"}),
    Probe("evidence.several", {"more1-file": Pdf()}, {"more1-title_en": "Figures"}),
    Probe("evidence.edit", "title_en note_en prompt product"),
    Probe("sending.sign_on_link", "eligibility"),
    Probe("signoffs.extend", "reason", {"deadline": "{later_field}"}),
    Probe("signoffs.void", "reason"),
    Probe("status.answer", "answer"),
    Probe("status.cancel", "reason"),
    Probe("status.remind", "message", {"all": "y"}),
    Probe(
        "works.check_list",
        "name source",
        {
            "name": "Shelf",
            "source": "Web",
            "published_on": "2020-01-01",
            "file": (b"Title,Year\nMoon,2020\n", "list.csv"),
        },
    ),
    Probe("works.return", "reason", {"submission": "{submission_id}"}),
    Probe("v1.add_exhibit", {**DESCRIPTION, "file": Pdf()}, EXHIBIT),
    Probe("v1.edit_exhibit", DESCRIPTION),
    Probe("v1.edit_campaign", {"title": {"en": "{text}"}, "summary": {"en": "{text}"}}),
    Probe("v1.cancel_round", "reason"),
    Probe("v1.extend_round", "reason", {"deadline": "{later}"}),
    Probe("v1.return_submission", "reason"),
)
EDITED = (Probe("signoffs.edited", "reason"),)
REPLY = {"from_text": "Counsel", "summary": "No."}
POSTED = {"channel": "post", "to_text": "Counsel"}
EMAIL = {"to": "office@recipient.example", "cc": "desk@press.example"}
ISSUED = (
    Probe("correspondence.answer", "answer"),
    Probe(
        "correspondence.inquire",
        {"text": "{text}", "exhibits": Pdf()},
        {"member": "{member_id}", "text": "News?"},
    ),
    Probe("correspondence.share_file", {"digest": "{file_digest}"}, {"do": "share"}),
    Probe("correspondence.share_response", {"is_file_shared": "y"}),
    Probe("correspondence.email_signatories", "message_en"),
    Probe("correspondence.send", "subject note copy_note", EMAIL),
    Probe("correspondence.prepare", "to_text tracking", POSTED),
    Probe("correspondence.dispatch", "tracking", {"at": "{now_field}"}),
    Probe("correspondence.publication", "press_en", {"save": "y", "with_press": "y"}),
    Probe("correspondence.supplements", "text_en text_ja", {"text_en": "Note.", "text_ja": "注記。"}),
    Probe("letters.withdraw", "reason"),
    Probe("v1.send_to_recipient", "subject note copy_note", {key: [value] for key, value in EMAIL.items()}),
    Probe("v1.prepare_delivery", "to_text tracking", POSTED),
    Probe("v1.record_delivery", "to_text tracking", POSTED),
    Probe("v1.share_response_file", {"is_file_shared": True}),
    Probe(
        "v1.record_response",
        {"file": Pdf()},
        {**REPLY, "received_at": "{now}", "assessed": "{assessed}", "is_file_shared": True},
    ),
    Probe("v1.dispatch_delivery", "tracking", {"at": "{now}"}),
    Probe("v1.record_response", "from_text summary", {**REPLY, "received_at": "{now}", "is_shared": True}),
)
SIGNER = {"company": "Company 0, Inc.", "name": "Ann Lee", "email": "ann@company.example"}
FOLLOW_UP = (
    Probe("v1.publish_revision", "note", {"versions": "{versions}"}),
    Probe(
        "v1.send_for_signature",
        "message note",
        {"letter_id": "{letter_id}", "deadline": "{later}", "rule": "1", "signers": [SIGNER]},
    ),
    Probe("sending.review", "message note eligibility", {"sign_on": "y"}),
)


def test_every_route_of_staff_is_probed_or_has_a_reason(stage):
    app = stage.app
    with app.app_context():
        rules = [rule for rule in app.url_map.iter_rules() if rule.methods - {"GET", "HEAD", "OPTIONS"}]
        access = {rule.endpoint: get_endpoint_access(rule.endpoint) for rule in rules}
    routes = {
        endpoint
        for endpoint, permission in access.items()
        if endpoint.startswith("v1.") or (permission is not PUBLIC and POLICY[permission].roles & STAFF_ROLES)
    }
    probed = {probe.endpoint for probe in (*SIGNING, *EDITED, *ISSUED, *FOLLOW_UP)}
    assert routes == probed | UNSEARCHED.keys()
    assert probed.isdisjoint(UNSEARCHED)


class Stage:
    """A case in which to send probes. `values` has the routes' arguments and the templates' placeholders."""

    def __init__(self, app):
        app.config["WTF_CSRF_ENABLED"] = False
        self.app, self.case = app, Campaign(app)
        self.scenario, self.staff = self.case.scenario, self.case.staff
        self.browser = client_of(app, self.staff)
        token = db.run(create_token, self.staff, name="CRM", valid_for=timedelta(days=1), scopes=list(Scope))
        self.headers = {"Authorization": f"Bearer {token.secret}", "If-Match": "*"}
        zone = ZoneInfo(db.fetch(get_time_zone, self.case.installation.settings))
        later = self.staff.at + timedelta(days=8)
        self.values = {
            "campaign_id": self.scenario.campaign_id,
            "letter_id": self.scenario.letter_id,
            "member_id": self.scenario.member_ids[0],
            "now": self.staff.at.isoformat(),
            "now_field": f"{self.staff.at.astimezone(zone):%Y-%m-%dT%H:%M}",
            "later": later.isoformat(),
            "later_field": f"{later:%Y-%m-%dT%H:%M}",
        }

    def check(self, probes, before=lambda _probe: None):
        """Fail with each field in which the name raised no question and was not hidden."""
        leaks = []
        for probe in probes:
            is_plain = isinstance(probe.fields, str)
            for name, value in (
                dict.fromkeys(probe.fields.split(), "{text}") if is_plain else probe.fields
            ).items():
                before(probe)
                text = f"{NAME} is number {next(_NUMBERS)}"
                response = self._send(probe, name, value, text)
                if not (_asks(response) or self._is_hidden(text)):
                    leaks.append(f"{probe.endpoint} {name}: {response.status_code} {_read_errors(response)}")
        assert not leaks, "\n".join(leaks)

    def _send(self, probe, name, value, text):
        rule = next(self.app.url_map.iter_rules(probe.endpoint))
        url = self.app.url_map.bind("").build(
            probe.endpoint, {key: self.values[key] for key in rule.arguments}
        )
        is_api = probe.endpoint.startswith("v1.")
        data = self._fill(probe.data, f"Item {next(_NUMBERS)}", is_api) | {
            name: self._fill(value, text, is_api)
        }
        if is_api:
            (method,) = rule.methods - {"OPTIONS"}
            return self.app.test_client().open(url, method=method, json=data, headers=self.headers)
        defaults = _read_form(self.browser.get(url), name) if "GET" in rule.methods else {}
        response = self.browser.post(url, data=defaults | data)
        if response.status_code == 200:  # A preview, to be confirmed.
            response = self.browser.post(url, data=_read_form(response, name))
        return response

    def _fill(self, value, text, is_api):
        match value:
            case Pdf():
                return value.build(text, is_api=is_api)
            case dict():
                return {key: self._fill(inner, text, is_api) for key, inner in value.items()}
            case (bytes(data), name):
                return io.BytesIO(data), name.format(text=text)
            case str():
                return (
                    self.values.get(value.strip("{}"))
                    if value[1:-1] in self.values
                    else value.format(text=text)
                )
        return value

    def _is_hidden(self, text):
        items = db.read(list_texts_to_check, self.staff, campaign_id=self.scenario.campaign_id)
        found = [item.is_hidden for item in items if text in item.text.content]
        return bool(found) and all(found)


def _asks(response):
    """A page offers to keep the passage, and the API names it in its refusal."""
    if response.is_json:
        return response.status_code == 422 and any("keep" in one for one in response.json["problems"])
    return response.status_code == 422 and 'name="keep_passages"' in response.text


def _read_form(page, name):
    """Return the values of the form that has the field *name*, with the first option of each open choice."""
    forms = lxml.html.fromstring(page.text).xpath("//form[.//*[@name=$name]]", name=name) if page.text else []
    if not forms:
        return {}
    choices = forms[0].xpath(".//input[@type='radio'] | .//button[@name='send']")
    options = {one.get("name"): one.get("value") for one in reversed(choices)}
    return options | dict(forms[0].form_values())


def _read_errors(response):
    if response.is_json:
        return json.dumps(response.json)[:300]
    alerts = lxml.html.fromstring(response.text).xpath("//*[@role='alert']")
    return " ".join(" ".join(alert.text_content() for alert in alerts).split())[:300]


@pytest.fixture
def stage(app):
    return Stage(app)


@pytest.mark.variation
def test_withheld_name_is_stopped_during_signing(stage):
    case, scenario, values = stage.case, stage.scenario, stage.values
    case.list_works(0, "Moon Harbour")
    case.vote("3")
    case.add_exhibit("Clip")
    rules = {"campaign_id": scenario.campaign_id, "shared": SharingMode.moderated, "named": False}
    db.run(policy.set_discussion_rules, stage.staff, **rules)
    revision, author = db.fetch(load_revision, scenario.round.revision_id), case.manager(0)
    where = {"revision_id": revision.id, "language": "en", "audience": Audience.participants}
    change = TextChange(ChangeKind.insert, ("facts", ""), text="More.")
    (proposal,) = db.run(proposals.create_proposals, author, **where, changes=[change], reason="Clearer.")
    reserved = scenario.sign(2, "approve_with_reservation", reservation={"section_id": "law", "text": "No."})
    section = next(section for section in revision.document.sections["en"] if section.id == "facts")
    values |= {
        "round_id": scenario.round.id,
        "revision_id": revision.id,
        "section_id": section.id,
        "block_id": section.blocks[0].id,
        "code": "en",
        "comment_id": db.run(add_comment, author, **where, location=("", ""), quote="", text="Why?").id,
        "proposal_id": proposal.id,
        "reservation_id": reserved.signoff.reservation.id,
        "signoff_id": reserved.signoff.id,
        "submission_id": scenario.submissions[scenario.member_ids[0]].id,
        "exhibit_id": db.fetch(load_exhibits, scenario.campaign_id)[-1].id,
        "word_file": upload_edited_word_file(stage.browser, revision.id),
    }
    stage.check(SIGNING)
    edit_working_copy(stage, lambda text: text.replace(" the ", " teh ", 1))
    stage.check(EDITED)


def upload_edited_word_file(browser, revision_id):
    word = WordSimulator(browser.get(f"/revisions/{revision_id}.docx").data)
    word.replace("promptly", "within ten days")
    response = browser.post(
        f"/revisions/{revision_id}/word", data={"file": (io.BytesIO(word.save()), "a.docx")}
    )
    return parse_qs(urlsplit(response.location).query)["file"][0]


def edit_working_copy(stage, change):
    """Change the English text, and return the new versions."""
    letter = {"letter_id": stage.scenario.letter_id}
    copy = db.read(working_copy.get_working_copy, stage.staff, **letter)["en"]
    texts, versions = {"en": change(copy.text)}, {"en": copy.version}
    db.run(working_copy.save_texts, stage.staff, **letter, texts=texts, versions=versions)
    return {
        code: one.version
        for code, one in db.read(working_copy.get_working_copy, stage.staff, **letter).items()
    }


@pytest.mark.variation
def test_withheld_name_is_stopped_after_issuing(stage):
    case, staff, values = stage.case, stage.staff, stage.values
    case.vote()
    issue = {"issue_id": case.issue().id}
    demands = db.read(correspondence.list_issue_demands, staff, **issue)
    inquiry = db.run(raise_inquiry, case.manager(0), campaign_id=values["campaign_id"], text="News?")
    values |= issue | {
        "inquiry_id": inquiry.id,
        "assessed": [{"demand": one.number, "assessment": "refused"} for one in demands],
    }

    file = Attachment("reply.pdf", case.installation.files.put(make_pdf(f"For {NAME}")))
    assessed = {demand.number: Assessment.refused for demand in demands}
    reply = db.run(
        record_shared_response,
        staff,
        **issue,
        **REPLY,
        received_at=staff.at,
        assessed=assessed,
        file=file,
    )
    values |= {"entry_id": reply.id, "response_id": reply.id, "file_digest": file.digest}

    def prepare_delivery(_probe):
        """Give each probe a delivery of its own, because one hidden text hides the whole entry."""
        sent = db.run(
            correspondence.prepare_delivery, staff, **issue, channel=DeliveryChannel.post, to_text="Counsel"
        )
        values["delivery_id"] = sent.id

    stage.check(ISSUED, prepare_delivery)


@pytest.mark.variation
def test_withheld_name_is_stopped_when_sending_a_follow_up(stage):
    case, staff, values = stage.case, stage.staff, stage.values
    case.vote()
    case.issue()
    case.draft_follow_up("We write again.")
    values["letter_id"] = stage.scenario.letter_id
    values["versions"] = edit_working_copy(stage, lambda text: f"{text}\nPlease reply.\n")
    signers = [Signer(**SIGNER, member_id=values["member_id"])]
    db.run(save_signers, staff, letter_id=values["letter_id"], signers=signers)
    stage.check(FOLLOW_UP)
