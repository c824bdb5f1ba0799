"""The editable table of the Signers page, used as a browser without JavaScript would."""

import io

import lxml.html
import pytest

from portal import db
from portal.sending.drafts import list_signers
from portal.sending.signer_table import PAGE_SIZE
from portal.sending.signers import MAX_SIGNERS
from tests.support.sending.staff_pages import LetterAuthor

ACME = "Acme, Inc.; Jane Smith; jane@acme.example"
YUHI = "Yuhi Ltd; Gen Sato; gen@yuhi.example"
BUTTONS = {"match", "remove-row", "remove-all", "select-all", "show-page", "update-table"}


class TableUser(LetterAuthor):
    def __init__(self, site):
        super().__init__(site)
        self.letter_id = site.scenario.letter.id
        self.reopen()

    def reopen(self):
        self.path = f"/drafts/{self.letter_id}/signers"
        self.page = self.client.get(self.path).text

    def send(self, status=200, **fields):
        """Submit the page with “Continue”, unless *fields* has another button."""
        fields = {name.replace("_", "-"): value for name, value in fields.items()}
        return self.submit(status, **fields, **({} if BUTTONS & fields.keys() else {"continue": "1"}))

    def check(self, **fields):
        """Submit the page with “Check changes”."""
        return self.send(update_table="1", **fields)

    def column(self, name):
        return [value for key, value in self.fields.items() if key.startswith(f"{name}-")]

    @property
    def saved(self):
        return db.read(list_signers, self.staff, letter_id=self.letter_id)


@pytest.fixture
def user(office_site):
    return TableUser(office_site)


def upload(text):
    return io.BytesIO(text.encode()), "signers.csv"


def test_correct_lines_go_straight_to_review_which_names_the_signers(user):
    lines = "Acme, Inc., Jane Smith, President, jane@acme.example\nYuhi Ltd, Gen Sato, CEO, gen@yuhi.example"
    review = user.client.get(user.send(303, lines=lines).response.location).text
    assert "Jane Smith · President · jane@acme.example" in review
    assert "Gen Sato · CEO · gen@yuhi.example" in review
    assert lxml.html.fromstring(review).get_element_by_id("signers").text_content().count("New member") == 1


@pytest.mark.variation
def test_unusual_job_title_is_shown_once_before_saving(user):
    assert "“Gen Sato” was read as a job title." in user.send(lines=YUHI.replace(";", "; Legal;", 1)).page
    assert user.saved == ()
    user.send(303)


@pytest.mark.variation
@pytest.mark.parametrize(("count", "is_above"), [(10, False), (11, True)])
def test_continue_is_above_a_long_list(user, count, is_above):
    user.check(lines="\n".join(f"Studio {n} Ltd; Gen Sato; gen@s{n}.example" for n in range(count)))
    (button,) = lxml.html.fromstring(user.page).xpath("//button[normalize-space() = 'Continue']")
    assert bool(button.xpath("following::ul[@class='signer-list']")) == is_above


@pytest.mark.variation
def test_checking_saves_nothing_and_saved_list_can_be_extended(user):
    assert "New company" in user.check(lines=YUHI).page
    assert (user.saved, user.fields["lines"]) == ((), "")
    user.send(303, company_0="Yuhi Films Ltd", language_0="ja").reopen()
    assert (user.column("company"), user.column("language")) == (["Yuhi Films Ltd"], ["ja"])
    user.send(303, lines=ACME)
    assert [signer.name for signer in user.saved] == ["Gen Sato", "Jane Smith"]


@pytest.mark.variation
def test_edit_that_changes_match_is_shown_before_saving(user):
    page = user.check(lines=YUHI).send(company_0="Delta GmbH").page
    assert all(text in page for text in ("Member: Delta GmbH", "The match has changed in 1 row"))
    assert user.saved == ()
    user.send(303)


@pytest.mark.integration
@pytest.mark.parametrize("is_member", [True, False])
def test_near_match_must_be_answered_and_editing_company_clears_answer(user, office, is_member):
    member_id = office.members["Delta GmbH"] if is_member else None
    assert "an existing member?" in user.send(lines="Délta GmbH; Uta Brandt; uta@d.example").send().page
    user.send(match=f"0:{member_id or 'new'}", name_0="Uta Brand").send(303).reopen()
    assert [(s.name, s.member_id, s.is_new) for s in user.saved] == [("Uta Brand", member_id, not is_member)]
    assert "an existing member?" in user.send(company_0="Deltà GmbH").page


def test_reassigning_columns_of_headerless_list_retains_edits_removals_and_typed_text(user):
    user.check(lines="\n".join(f"Person {n}; Studio {n}; p@s{n}.example" for n in "ABC"))
    user.send(remove_row="1", email_0="new@s.example")
    user.send(column_0="name", column_1="company", column_2="email", import_settings="1", lines=ACME)
    assert user.column("company") == ["Studio A", "Studio C"]
    assert (user.column("email"), user.fields["lines"]) == (["new@s.example", "p@sC.example"], ACME)
    user.send(303)
    assert [signer.name for signer in user.saved] == ["Person A", "Person C", "Jane Smith"]


def test_invalid_rows_of_file_are_corrected_in_table(user):
    user.send(422, lines=ACME, file=upload("Company,Name,Email\nYuhi,Gen,gen\n#REF!,Bo,bo@b.example"))
    assert "2 rows need a correction" in user.page
    assert "spreadsheet error" in user.send(422, email_1="gen@yuhi.example").page
    user.send(303, company_2="Bell")
    assert [signer.company for signer in user.saved] == ["Acme, Inc.", "Yuhi", "Bell"]


def test_unreadable_input_loses_neither_text_nor_rows_and_can_be_withdrawn(user):
    user.check(lines=YUHI).send(422, lines="Company,Name,Email", name_0="Gen Ito")
    assert (user.fields["lines"], user.column("name")) == ("Company,Name,Email", ["Gen Ito"])
    user.send(422, lines="", file=upload("Company,Name\nBell,Bo")).send(303, remove_file="1")
    assert [signer.name for signer in user.saved] == ["Gen Ito"]


@pytest.mark.variation
def test_select_all_adds_unlisted_members_and_remove_all_empties_table(user):
    user.send(lines=ACME, update_table="1").send(select_all="1")
    assert sorted(user.column("company")) == ["Acme, Inc.", "Delta GmbH", "Delta Ltd"]
    assert user.send(remove_all="1").send(422).column("company") == []


@pytest.mark.variation
def test_members_are_folded_and_new_or_invalid_rows_are_open(user):
    user.send(422, lines=f"{ACME}\n{YUHI}\nDelta GmbH; Uta Brandt; uta@")
    page = lxml.html.fromstring(user.page)
    emails = "//input[starts-with(@name, 'email-')]"
    assert page.xpath(f"//details[not(@open)]{emails}/@value") == ["jane@acme.example"]
    assert page.xpath(f"{emails}[not(ancestor::details)]/@value") == ["gen@yuhi.example", "uta@"]


def test_unticked_row_is_not_saved(user):
    user.check(lines=f"{ACME}\n{YUHI}").send(303, keep_0=[])
    assert [signer.company for signer in user.saved] == ["Yuhi Ltd"]


@pytest.mark.variation
@pytest.mark.parametrize("tick", [{"keep_0": "1", "update_table": "1"}, {"select_all": "1"}])
def test_unticked_row_keeps_what_was_typed_until_it_is_ticked_again(user, office, tick):
    user.check(lines=f"{ACME}\n{YUHI}").send(update_table="1", keep_0=[], keep_1=[], name_0="Jane Ito")
    assert all(text in user.page for text in ("Jane Ito", "gen@yuhi.example"))
    assert f'value="{office.members["Acme, Inc."]}"' not in user.page
    user.send(**tick)
    assert (user.column("name").count("Jane Ito"), user.column("company").count("Acme, Inc.")) == (1, 1)
    assert "Yuhi Ltd" not in user.column("company")


def test_client_that_sends_no_tick_boxes_keeps_every_row(user):
    user.check(lines=YUHI).send(303, keep_0=[], tick_boxes=[])
    assert len(user.saved) == 1


@pytest.mark.variation
def test_change_to_unticked_member_stays_in_view(user, office):
    name = f"name_{office.members['Acme, Inc.']}"
    user.submit(200, **{name: "Jane Ito", "update-table": "1"})
    assert lxml.html.fromstring(user.page).xpath("//details[@open]//*[@name=$n]/@value", n=name) == [
        "Jane Ito"
    ]


@pytest.mark.variation
def test_altered_table_is_rejected(user):
    assert "could not be read" in user.check(lines=YUHI).send(422, rows="[]").page


@pytest.mark.integration
def test_longest_list_is_paged_with_errors_first_and_saved_in_its_own_order(user):
    lines = [f"Studio {number} Ltd; Gen Sato; gen@s{number}.example" for number in range(MAX_SIGNERS)]
    user.send(422, lines="\n".join([*lines[:-1], "Last Ltd; Bo Bell; bo@"]))
    assert (user.column("company")[0], len(user.column("company"))) == ("Last Ltd", PAGE_SIZE)
    user.send(show_page="2", email_1999="bo@last.example")
    assert user.column("company")[0] == "Studio 99 Ltd"
    assert "up to 2,000 signers" in user.send(422, lines=ACME, name_99="Gen Ito").page
    user.send(remove_row="0").send(303)
    saved = user.saved
    assert (len(saved), saved[98].name, saved[-2].email) == (MAX_SIGNERS, "Gen Ito", "bo@last.example")


@pytest.mark.variation
def test_lapsed_member_is_skipped_until_included(user):
    user.send(lines=f"Company; Name; Email; Status\n{ACME}; Lapsed\n{YUHI}; Active")
    assert "The status is “Lapsed”" in user.page
    assert user.column("company") == ["Yuhi Ltd"]
    user.submit(200, **{"answer-0": "include"}).send(303)
    assert len(user.saved) == 2


@pytest.mark.variation
def test_company_column_is_asked_for_and_saved_for_same_headings(user):
    text = "Region,Label,Name,Email\nNorth,Jay Studio,Hal Moss,hal@jay.example"
    assert "Which column has the company names?" in user.send(422, lines=text).page
    assert user.submit(200, **{"answer-0": "1"}).column("company") == ["Jay Studio"]
    user.reopen()
    assert user.check(file=upload(text)).column("company") == ["Jay Studio"]
    user.reopen()
    assert "Which column" in user.send(422, lines=text.replace("Region", "Area")).page
