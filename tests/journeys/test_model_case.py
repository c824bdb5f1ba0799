"""The model case, from members' evidence to the litigation file."""

import io
import json
import re
import zipfile
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

import lxml.etree
import pytest
import time_machine
from flask import template_rendered

from portal.core.i18n.messages import msg
from portal.letters.seal.signer import make_self_made_ca
from tests.journeys.model_case import STAFF, START, Company, JapaneseBrowser, ModelCase
from tests.support.audit.contents import extract_text, normalize_text
from tests.support.audit.inventory import list_rows
from tests.support.audit.wishes import Wishes
from tests.support.crawl import list_primary_actions
from tests.support.programs import require_program
from tests.walk.installation import open_installation

pytestmark = pytest.mark.integration

COMPANIES = NAMED, DISCREET, UNNAMED, DECLINER = (
    Company("青葉動画株式会社", "Aoba Doga Inc.", "アオバ", "a@aoba.example", ("霧の灯台守", "潮騒ロケット")),
    Company("銀河映像株式会社", "Ginga Eizo Inc.", "ギンガ", "g@ginga.example", ("星屑食堂",), "addressee"),
    Company("風早出版株式会社", "Kazahaya Inc.", "カザハヤ", "k@kazahaya.example", ("雨の靴屋",), "unnamed"),
    Company("紅葉音楽株式会社", "Momiji Music Inc.", "モミジ", "m@momiji.example", (), None),
)
PROMPTS = {NAMED: "灯台に立つ少女", DISCREET: "宇宙の料理人", UNNAMED: "傘を差す職人"}
REPLY = "出力の一部は制限するが、個別の申立てには応じない。"
FIRST, SECOND = "FCA-2026-0001", "FCA-2026-0002"
_DATE = re.compile(r"\d{4}年\d+月\d+日|\d{1,2}[A-Z][a-z]+20\d\d")
"""A Japanese or English date in text without spaces."""

TODAY = {"en": "27 January 2027", "ja": "2027年1月27日"}
LETTERS = {
    "en": f"""
        {FIRST} to Example Motion Labs, Inc. on 16 November 2026, on behalf of 3 members.
        {SECOND} to Example Motion Labs, Inc. on 24 December 2026, on behalf of 3 members.""",
    "ja": f"""
        2026年11月16日、会員3社を代表して、Example Motion Labs, Inc.宛ての書簡{FIRST}
        2026年12月24日、会員3社を代表して、Example Motion Labs, Inc.宛ての書簡{SECOND}""",
}
EXCHANGES = {
    "en": f"""
        16 November 2026: {FIRST} sent
        19 November 2026: {FIRST} delivered
        3 December 2026: Response to {FIRST} received (Demand 2: Partly met; Demand 3: Rejected by recipient)
        24 December 2026: {SECOND} sent""",
    "ja": f"""
        2026年11月16日 {FIRST}を発送
        2026年11月19日 {FIRST}が到達
        2026年12月3日 {FIRST}への回答を受領（要望事項2：一部履行、要望事項3：拒否）
        2026年12月24日 {SECOND}を発送""",
}
COMPLAINT = {
    "en": "16 November 2026\n30 September 2026\ngenerates video\n2 October 2026\nArticle 30-4\n2 October 2026",
    "ja": "2026年11月16日\n2026年9月30日\n動画を生成する\n2026年10月2日\n第30条の4\n2026年10月2日",
}
FACTS = {language: "\n".join(text.splitlines()[:4]) for language, text in COMPLAINT.items()}
OUTCOMES = {
    "en": f"""
        Demand 1 of {FIRST}: “Stop using
        The letter set a deadline of 18 December 2026.
        The response received on 3 December 2026 left this demand unanswered.
        demand 1 of {SECOND}. The new deadline was set at 22 January 2027.
        As of 27 January 2027, no answer
        Demand 2 of {FIRST}: “Adopt effective
        The response received on 3 December 2026 met this demand only in part.
        demand 2 of {SECOND}. The new deadline was set at 22 January 2027.
        As of 27 January 2027, no further answer
        Demand 3 of {FIRST}: “Respond promptly
        The response received on 3 December 2026 rejected this demand.
        demand 3 of {SECOND}. The new deadline was set at 22 January 2027.
        As of 27 January 2027, no further answer""",
    "ja": f"""
        {FIRST}の要望事項1：「賛同会員が権利を
        期限を2026年12月18日としました。
        2026年12月3日に受領した回答
        {SECOND}に要望事項1として再掲しました。新たな期限は2027年1月22日
        2027年1月27日現在、この要望に対する回答は受領していません。
        {FIRST}の要望事項2：「本サービスが
        2026年12月3日に受領した回答は、この要望の一部に応じるにとどまりました。
        {SECOND}に要望事項2として再掲しました。新たな期限は2027年1月22日
        2027年1月27日現在、再度の要望に対する回答は受領していません。
        {FIRST}の要望事項3：「本サービスの生成物
        2026年12月3日に受領した回答は、この要望には応じないとするものでした。
        {SECOND}に要望事項3として再掲しました。新たな期限は2027年1月22日
        2027年1月27日現在、再度の要望に対する回答は受領していません。""",
}
ENCLOSURES = {
    "en": f"{FIRST} of 16 November 2026\n{SECOND} of 24 December 2026",
    "ja": f"2026年11月16日付け書簡{FIRST}\n2026年12月24日付け書簡{SECOND}",
}


@pytest.fixture
def case(tmp_path: Path, sqlite_template: Path, wishes: Wishes) -> Iterator[ModelCase]:
    with (
        time_machine.travel(START - timedelta(days=1)),  # The installation starts on the next Monday.
        # The seals that other tests share are not valid on these dates.
        patch("portal.letters.installation.make_self_made_ca", make_self_made_ca),
        open_installation(tmp_path / "portal", sqlite_template) as installation,
    ):
        yield ModelCase(installation, COMPANIES, wishes)


def test_model_case_runs_in_japanese_without_member_accounts(case: ModelCase) -> None:
    require_program("pdftotext")
    first = _issue_letter(case)
    _deliver_and_record_reply(case)
    assert _list_next_actions(case) == [msg("Next steps").render("ja")]
    _enquire(case)
    _miss_deadline(case)
    second = _follow_up(case)
    assert _list_next_actions(case) == [msg("Record response").render("ja")]
    _collect_mandates(case)
    assert _list_next_actions(case) == [msg("Next steps").render("ja")]

    _check_letters(case, first, second)
    _check_drafts(case)
    _check_press_statement(case)
    _check_litigation_file(case.export_litigation_file())
    for subject in ("回答受領のお知らせ", "交渉の委任のお願い"):
        assert [len(_find_mail(case, company.email, subject)) for company in COMPANIES] == [1, 1, 1, 0]
    assert len(_find_mail(case, STAFF, "回答期限超過")) == 2
    assert len(_find_mail(case, STAFF, "交渉の委任がありました")) == 2
    assert [person.email for person in list_rows("person") if person.password_hash] == [STAFF]


def _issue_letter(case: ModelCase) -> str:
    case.set_up()
    case.share_draft()
    for company in case.companies:
        if company.works:
            case.upload_works(company)
    for company, prompt in PROMPTS.items():
        case.offer_evidence(company, prompt)
    case.wait_until("2026-11-12T08:00")
    assert len(_list_warnings(case)) <= 3
    case.request_signatures()
    for company in case.companies:
        case.answer(company)
    case.wait_until("2026-11-16T08:00")
    issue = case.issue()
    case.staff.follow_link("/send$").follow_link("/deliveries/new").submit(channel="courier")
    return issue


def _deliver_and_record_reply(case: ModelCase) -> None:
    case.wait_until("2026-11-20T08:00")
    case.open_correspondence().follow_link(r"^/deliveries/\w+$").submit(
        at="2026-11-19T03:00", proof=(io.BytesIO(b"Received"), "受領書.txt")
    )
    case.publish()
    case.open_correspondence().follow_link("/notes/new").submit(
        at="2026-10-20T08:30", text="非公式に申し入れた。"
    )
    case.wait_until("2026-12-04T08:00")
    case.record_response("2026-12-01T07:00", "別件の回答。", "met", "met", "met")
    case.staff.open(case.staff.page.find_links("/void$")[-1]).submit(reason="案件の取り違え")
    case.record_response("2026-12-03T07:00", REPLY, "unanswered", "partly", "refused")


def _enquire(case: ModelCase) -> None:
    case.wait_until("2026-12-07T08:00")
    member = case.enter(UNNAMED).follow_link("/correspondence$")
    assert REPLY in member.text
    assert "別件" not in member.text
    assert "非公式" not in member.text
    assert case.enter(DECLINER).client.get(member.path).status_code == 404
    enquiry = member.follow_link("/inquiries/new").submit(text="当社作品の生成が続いています。").path
    assert sum(enquiry in mail.body for mail in case.read_mail(STAFF)) == 1
    case.staff.open(enquiry).submit("/forward").submit(answer="先方に伝えました。")
    assert "先方に伝えました。" in member.open(enquiry).text


def _miss_deadline(case: ModelCase) -> None:
    case.wait_until("2026-12-18T22:00")
    assert not _find_mail(case, STAFF, "回答期限超過")
    case.wait_until("2026-12-19T08:00")
    (notice,) = _find_mail(case, STAFF, "回答期限超過")
    assert _DATE.findall(notice) == ["2026年12月18日"]


def _follow_up(case: ModelCase) -> str:
    case.wait_until("2026-12-21T08:00")
    editor = case.open_next_steps().follow_link("/follow-up").submit(deadline="2027-01-22")
    case.draft = editor.path.removesuffix("/edit")
    assert _list_warnings(case) == []
    case.request_signatures()
    for company in case.companies:
        if company.naming:
            case.answer(company)
    case.wait_until("2026-12-24T08:00")
    issue = case.issue()
    case.staff.follow_link("/send$").follow_link("/deliveries/new").submit(channel="courier")
    return issue


def _collect_mandates(case: ModelCase) -> None:
    case.wait_until("2027-01-25T08:00")
    case.open_next_steps().submit("/mandate-requests")
    for company in (NAMED, DISCREET):
        case.enter(company).follow_link("/mandate$").submit(title="法務部長")
    case.wait_until("2027-01-27T08:00")
    case.open_next_steps().follow_link("/negotiation").submit(
        decision="cleared", outside_counsel="三日月法律事務所", reason="対価は各社が個別に定める。"
    )


def _list_next_actions(case: ModelCase) -> list[str]:
    return list_primary_actions(case.staff.client.get(case.open_correspondence().path).text)


def _list_warnings(case: ModelCase) -> list[str]:
    """Return the warnings that the current draft's Review page shows."""
    contexts = []
    with template_rendered.connected_to(lambda _app, context, **_extra: contexts.append(context), case.app):
        case.staff.open(f"{case.draft}/review")
    return [check.message.render("en") for check in contexts[-1]["page"].checks]


def _find_mail(case: ModelCase, to: str, subject: str) -> list[str]:
    return [mail.body for mail in case.read_mail(to) if subject in mail.message["Subject"]]


def _assert_in_order(text: str, phrases: str) -> None:
    for phrase in map(normalize_text, phrases.strip().splitlines()):
        assert phrase in text
        text = text[text.index(phrase) + len(phrase) :]


def _assert_account(text: str, phrases: str) -> None:
    """Assert that *text* has each line of *phrases* in order, and no other date."""
    _assert_in_order(text, phrases)
    assert _DATE.findall(text) == _DATE.findall("|".join(map(normalize_text, phrases.splitlines())))


def _list_named(text: str) -> list[Company]:
    return [
        company for company in COMPANIES if company.name in text or normalize_text(company.name_en) in text
    ]


def _check_letters(case: ModelCase, first: str, second: str) -> None:
    letter = f"""
        16 November 2026 Our reference: {FIRST}
        On 30 September 2026, you released
        On 2 October 2026, you published
        Deadline: 18 December 2026
        2026年（令和8年）11月16日
        貴社は、2026年9月30日
        貴社は、2026年10月2日
        期限：2026年12月18日"""
    follow_up = f"""
        24 December 2026 Our reference: {SECOND}
        our letter {FIRST} of 16 November 2026
        which we received on 3 December 2026
        as request 1. We last asked for an answer by 18 December 2026 and, as of 21 December 2026, were still
        as request 2. You have met it in part
        as request 3. You have declined it
        2026年（令和8年）12月24日
        2026年11月16日付けの書簡{FIRST}
        2026年12月3日に拝受
        2026年12月18日
        2026年12月21日
        要望事項2として再掲しております。一部については
        要望事項3として再掲しております。応じられない"""
    for issue, phrases, deadlines in (
        (first, letter, ["18December2026", "2026年12月18日"]),
        (second, follow_up, ["22January2027"] * 3 + ["2027年1月22日"] * 3),
    ):
        for edition, named in (("public", [NAMED]), ("addressee", [NAMED, DISCREET])):
            text = extract_text(case.staff.download(f"{issue}/{edition}/letter.pdf"))
            _assert_in_order(text, phrases)
            assert re.findall(f"(?:Deadline|期限):({_DATE.pattern})", text) == deadlines
            assert text.count("5November2026,07:30(UTC+09:00)/2026年11月5日7時30分") == len(named)
            assert _list_named(text) == named
            assert [company for company, prompt in PROMPTS.items() if prompt in text] == named


def _check_drafts(case: ModelCase) -> None:
    for purpose, parts, named in (
        ("regulator", (TODAY, FACTS, LETTERS, EXCHANGES, OUTCOMES, ENCLOSURES), [NAMED]),
        ("statement", (TODAY, COMPLAINT, LETTERS, EXCHANGES, OUTCOMES), [NAMED]),
        ("terms", (TODAY,), [NAMED, DISCREET]),
    ):
        with zipfile.ZipFile(io.BytesIO(case.download_draft(purpose))) as docx:
            text = normalize_text("|".join(lxml.etree.fromstring(docx.read("word/document.xml")).itertext()))
        _assert_account(text, "\n".join(part[language] for language in ("ja", "en") for part in parts))
        assert _list_named(text) == named
        assert text.count("|FableVideo2|") == 2
        assert not re.search(f"非公式|別件|当社作品|{REPLY}", text)


def _check_press_statement(case: ModelCase) -> None:
    text = normalize_text(JapaneseBrowser(case.app).open(f"/letters/{FIRST}/press").text)
    assert set(_DATE.findall(text)) == {
        "30September2026",
        "2026年9月30日",
        "2October2026",
        "2026年10月2日",
        "16November2026",
        "2026年11月16日",
        "18December2026",
        "2026年12月18日",
    }
    assert _list_named(text) == [NAMED]
    assert "「『FableVideo2』における会員作品の利用に関する要望書」を提出" in text
    assert "Inc.." not in text


def _check_litigation_file(files: dict[str, bytes]) -> None:
    events = [
        ("2026-11-16", f"{FIRST} issued", f"{FIRST}を発行"),
        ("2026-11-16", f"{FIRST} sent", f"{FIRST}を発送"),
        ("2026-11-16", "New stage: Joint letter", "「連名書簡」の段階に移行"),
        ("2026-11-19", f"{FIRST} delivered", f"{FIRST}が到達"),
        ("2026-11-20", f"{FIRST} published", f"{FIRST}を公開"),
        ("2026-12-03", f"Response to {FIRST} received", f"{FIRST}への回答を受領"),
        ("2026-12-07", "Enquiry submitted", "照会を受領"),
        ("2026-12-07", "Enquiry forwarded", "照会を転送"),
        ("2026-12-07", "Enquiry answered", "照会に回答"),
        ("2026-12-18", f"{FIRST}: deadline for demand 1", f"{FIRST}：要望事項1の期限"),
        ("2026-12-24", f"{SECOND} issued", f"{SECOND}を発行"),
        ("2026-12-24", f"{SECOND} sent", f"{SECOND}を発送"),
        ("2027-01-22", f"{SECOND}: deadline for demands 1, 2, 3", f"{SECOND}：要望事項1・2・3の期限"),
        *[("2027-01-25", "Mandate to negotiate granted", "交渉を委任")] * 2,
    ]
    answers = [
        *[("2026-11-12", "Approved", "承認")] * 3,
        ("2026-11-12", "Declined", "不承認"),
        *[("2026-12-21", "Approved", "承認")] * 3,
    ]
    for column, language in enumerate(("en", "ja"), start=1):
        for name, rows in (("chronology", events), ("answers", answers)):
            text = files[f"{name}.{language}.txt"].decode()
            assert re.findall(r"(?m)^(\d\S+) [\d: ]{5}  (.+)", text) == [
                (row[0], row[column]) for row in rows
            ]
            assert "23:59" not in text
            assert set(re.findall(r"\S*(?:correspondence|answers)/\S+", text)) <= set(files)
        text = normalize_text(files[f"chronology.{language}.txt"].decode())
        _assert_account(text, TODAY[language] + OUTCOMES[language])
    for private in ("非公式に申し入れた", "案件の取り違え"):
        assert [name for name, data in files.items() if private.encode() in data] == [
            f"not-for-filing/notes.{language}.txt" for language in ("en", "ja")
        ]
    assert _list_named(files["answers.ja.txt"].decode()) == list(COMPANIES)
    assert {REPLY.encode(), b"Received"} <= set(files.values())
    descriptions = [name for name in files if name.endswith(".description.txt")]
    assert len(descriptions) == 2  # Both letters omit the unnamed company's exhibit.
    assert sum("/exhibits/" in name for name in files) == 2 * (4 + len(PROMPTS)) + len(descriptions)
    for company, mandate in zip((NAMED, DISCREET), json.loads(files["mandates.json"]), strict=True):
        assert (mandate["names"]["ja"], mandate["given"]) == (company.name, True)
        assert mandate["at"].startswith("2027-01-24T23:")
        assert mandate["words"].startswith("当社は、団体に対し")
        assert [factor["kind"] for factor in mandate["evidence"]["signed_in_with"]] == ["email_code"]
