"""The stages before a letter is sent: the association, its members and the draft."""

import re
from datetime import UTC, datetime, timedelta

from tests.support.images import make_image
from tests.support.pdf_files import make_pdf
from tests.support.sso.mock_provider import CLIENT, SECRET
from tests.walk import goals
from tests.walk.actors import Tab
from tests.walk.case.visits import ZONE, Case, Stage, Visit, address, aim_for
from tests.walk.people import COMPANIES, Role

EXHIBITS = {"exhibit": "Open capture", "private": "Private capture", "evidence": "Offered capture"}
"""The title of the exhibit that each switch adds."""
_PROMPT = '{"scene": "a harbour"} \nin watercolour\n'
SUBJECTS = {"en": "Request for a meeting", "ja": "面談のお願い"}
WRONG_ADDRESS, ADDRESS = "113 Queen Street", "131 Queen Street"
REMOVED_TITLE = "The Disputed Almanac"
_LETTERS = {
    "en": """\
Our members believe that their works have been copied and sold.

1. Name a contact.

2. Publish your findings.
""",
    "ja": """\
当会の会員は自社の著作物が無断で複製されて販売されていると考えております。

1. 担当者をお知らせください。

2. 調査の結果を公表してください。
""",
}


def set_up(case: Case) -> Stage:
    tab = yield from case.open(case.cast.add(Role.secretary), case.installation.print_setup_link())
    yield from case.pursue(
        tab,
        goals.SET_UP,
        association="Fictional Publishers Guild",
        officer_title="Secretary General",
        timezone=ZONE.key,
    )
    if case.options.has("officers") or case.options.sign_in == "strict":
        yield from case.manage(
            goals.INVITE_OFFICER,
            address("/association/invite"),
            roles=["officer", "case_manager"],
            title_en="Chair",
            title_ja="会長",
        )
        tab = yield from case.open(case.chair, case.chair.inbox[-1].links[0])
        yield from case.accept_invitation(tab)
    if case.options.sign_in == "strict":
        yield from case.manage(aim_for("^Change level"), address("/settings/assurance"), level="strict")


def add_members(case: Case) -> Stage:
    lines = ["Company,Contact,Job title,Email,Category,Weight,Language"]
    for company in COMPANIES:
        signer = case.cast.add(Role.signer, company)
        category, weight = ("Film", 20) if company == case.parts.steady else ("Books", 1)
        lines.append(
            f"{company},{signer.name},Counsel,{signer.email},{category},{weight},{case.options.language}"
        )
    sheet = "members.csv", "\n".join(lines).encode()
    tab = yield from case.manage(
        aim_for("^Add members", "^Preview import"), address("/members/import"), file=sheet
    )
    case.member_paths = {company: tab.page.find_offer(f"^{company}").path for company in COMPANIES}
    # The other members have no logo and, except at Strict, no account.
    for company in (case.parts.steady, case.parts.discreet, case.parts.regretful, case.parts.newcomer):
        yield from _equip_member(case, company)


def _equip_member(case: Case, company: str) -> Stage:
    path, signer = case.member_paths[company], case.find_signer(company)
    if case.options.style == "logos":
        logo = "logo.png", make_image(colour=(COMPANIES.index(company), 90, 200))
        yield from case.manage(aim_for("^Upload"), address(f"{path}/logo"), logo=logo)
    if case.options.sign_in == "password":
        details = {"name": signer.name, "email": signer.email, "roles": "signatory", "authority": "Director"}
        yield from case.manage(aim_for("^Send invitation"), address(f"{path}/invite"), **details)
        tab = yield from case.open(signer, signer.inbox[-1].links[0])
        yield from case.accept_invitation(tab)
    elif case.options.sign_in == "sso":
        yield from case.manage(
            aim_for("^Add provider"),
            address(f"{path}/sign-in/new"),
            name="Staff directory",
            issuer=case.provider.issuer,
            client_id=CLIENT,
            secret=SECRET,
            domains=signer.email.partition("@")[2],
        )


def write(case: Case) -> Stage:
    options = case.options
    subject, text = SUBJECTS[options.language], _LETTERS[options.language]
    pasted = (
        {"text": text, "subject": subject} if options.has("unprinted") else {"text": f"# {subject}\n\n{text}"}
    )
    source = {
        "template": {"start": "template"},
        "pdf": {
            "start": "upload",
            "subject": "Request for a meeting",
            "file": ("letter.pdf", make_pdf("Please name a contact for our members.")),
        },
    }.get(options.kind, pasted)
    tab = yield from case.manage(
        goals.START,
        address("/letters/new"),
        addressee=None if options.kind == "statement" else "Copyright Commission",
        collects_works=["y"] if options.has("works") else [],
        **source,
    )
    if options.kind == "template":
        tab = yield from _answer_questionnaire(case, tab)
    case.draft = re.search(r"/drafts/\w+", tab.page.url)[0]
    if options.has("recipient"):
        editor = yield from case.open(case.secretary, address(f"{case.draft}/edit"))
        blocks = {name: f"{text}\n{WRONG_ADDRESS}" for name, text in read_address_blocks(editor).items()}
        yield from case.pursue(editor, aim_for("^Save and continue"), **blocks)
    if options.kind == "template" and options.has("unprinted"):
        yield from _hide_subject(case)
    tab = yield from case.manage(
        aim_for("^Continue$"), address(f"{case.draft}/signers"), picked=case.first_roll
    )
    if options.kind != "template":
        case.campaign = tab.page.find_offer("^Add exhibits").path.removesuffix("/exhibits")
        yield from _add_exhibits(case)


def _answer_questionnaire(case: Case, tab: Tab) -> Visit:
    """Compose a bilingual letter from the example's answers. Its first fact cites the exhibits."""
    case.campaign = re.search(r"/campaigns/\w+", tab.page.url)[0]
    brief, save = f"{case.campaign}/brief", aim_for("^Save and continue")
    yield from case.manage(aim_for("^Copy answers"), address(brief), source="jp")
    yield from case.manage(save, address(f"{brief}/tone"), languages=["en", "ja"])
    yield from _add_exhibits(case)
    tab = yield from case.open(case.secretary, address(f"{brief}/facts"))
    facts = dict.fromkeys(tab.page.tree.xpath("//input[contains(@name, '-basis')]/@name"), "belief")
    if exhibits := tab.page.tree.xpath("//input[@name='facts-1-exhibits']/@value"):
        facts |= {"facts-1-basis": "observed", "facts-1-exhibits": exhibits}
    yield from case.pursue(tab, save, **facts)
    return (yield from case.manage(aim_for("^Create"), address(f"{brief}/look")))


def read_address_blocks(tab: Tab) -> dict[str, str]:
    """Return the text of each of the editor's address boxes, by field name."""
    boxes = tab.page.tree.xpath("//textarea[starts-with(@name, 'block_')]")
    assert boxes
    return {box.name: box.text.strip() for box in boxes}


def _hide_subject(case: Case) -> Stage:
    """A letter from the template is not imported, so its subject is hidden in the editor."""
    tab = yield from case.open(case.secretary, address(f"{case.draft}/edit"))
    texts = {}
    for language, subject in SUBJECTS.items():
        (text,) = tab.page.tree.xpath("//textarea[@name=$name]/text()", name=f"text_{language}")
        texts[f"text_{language}"] = re.sub(r"^# .*", f"# {subject} {{.unprinted}}", text.strip())
    yield from case.pursue(tab, aim_for("^Save and continue"), **texts)


def describe_capture(switch: str) -> dict:
    """Return the entries for the exhibit that *switch* adds."""
    return {
        "title_en": EXHIBITS[switch],
        "title_ja": EXHIBITS[switch],
        "file": ("capture.png", make_image(colour=(list(EXHIBITS).index(switch), 120, 60))),
        "captured_at": f"{datetime.now(UTC) - timedelta(days=3):%Y-%m-%dT%H:%M}",
        "prompt": _PROMPT,
        "addressee_only": ["y"] if switch == "private" else None,
    }


def _add_exhibits(case: Case) -> Stage:
    for switch in filter(case.options.has, ("exhibit", "private")):
        yield from case.manage(
            aim_for("^Add$"), address(f"{case.campaign}/exhibits/new"), **describe_capture(switch)
        )
