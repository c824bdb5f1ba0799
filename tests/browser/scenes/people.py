"""People and companies: seats, authority, a person's account, as those see them who look after them."""

from datetime import timedelta

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from tests.browser.scenes.director import Director, arrives, send, staff
from tests.browser.walk import Walker


def an_authority(director: Director) -> None:
    """A claim that waits, is asked about and verified; the forms that claim and hand over."""
    claim = a_claim(director)
    place, seat = f"/authority/{claim.id}", f"/seats/{claim.seat.id}"

    def of_staff(one: Walker) -> None:
        for path in ("/", "/authority", place, f"/members/{claim.seat.member_id}"):
            one.opens(path)
        one.page.goto(director.site.url + place)
        number = one.page.evaluate(
            "() => [...document.querySelectorAll('main form')].findIndex((form) => form.action.endsWith('/decide'))"
        )
        arrives(one, send(one.page, number), f"{place}/decide without a proof", status=422)

    def of_the_manager(one: Walker) -> None:
        for path in (place, seat, f"{seat}/authority", f"{seat}/hand-over", "/seats"):
            one.opens(path)
        one.page.goto(f"{director.site.url}{seat}/authority")
        arrives(one, send(one.page, empty=True), f"{seat}/authority sent empty", status=422)

    director.stages("sakura", of_staff)
    director.stages("shota", of_the_manager)
    db.run(
        members.ask_about_authority,
        staff(Role.case_manager),
        claim_id=claim.id,
        question="Who signed the power?",
    )
    director.stages("shota", lambda one: one.opens(place))
    shown = db.read(members.get_claim, staff(Role.case_manager), claim_id=claim.id).digest
    db.run(members.verify_authority, staff(Role.case_manager), claim_id=claim.id, shown=shown)
    director.stages("sakura", lambda one: one.opens(place))
    manager = director.acting("shota")
    db.run(members.hand_over, manager, seat_id=claim.seat.id, email="next@ginga-doga.example", name="銀河 次")
    db.run(members.withdraw_authority, manager, claim_id=claim.id, reason="The power was revoked.")
    director.stages("shota", lambda one: [one.opens(path) for path in (seat, place)])


def an_account_shut(director: Director) -> None:
    """A person's account as administrators see it: in use, then shut."""
    act = staff(Role.administrator)
    person = db.run(
        identity.create_person, act, email="gone@ginga-doga.example", name="銀河 去", language="ja"
    )
    db.run(
        members.add_seat, act, person_id=person.id, member_id=director.member_of("shota"), roles=[Role.viewer]
    )

    def scene(one: Walker) -> None:
        one.opens(f"/people/{director.site.visitors['shota'].person_id}")
        number = one.page.evaluate("() => document.querySelectorAll('main form').length - 1")
        arrives(one, send(one.page, number), "/people/* without a proof", status=422)
        one.opens(f"/people/{person.id}")

    db.run(members.disable_person, act, person_id=person.id)
    director.stages("sakura", scene)


def a_claim(director: Director) -> members.ClaimView:
    """That a clerk of a member may sign, as its manager claims it, with a document."""
    manager = director.acting("shota")
    clerk = db.run(
        identity.create_person,
        system_actor(manager.at),
        email="clerk@ginga-doga.example",
        name="銀河 文",
        language="ja",
    )
    seat = db.run(
        members.add_seat,
        system_actor(manager.at),
        person_id=clerk.id,
        member_id=manager.member_id,
        roles=[Role.contributor],
    )
    basis = members.Basis(
        members.AuthorityKind.power_of_attorney,
        "代表取締役の委任による法務課長",
        manager.at.date(),
        manager.at + timedelta(days=20),
    )
    upload = members.Upload("委任状.pdf", b"%PDF-1.7\n%%EOF\n")
    files = director.site.app.extensions["rensho-house"].files
    return db.run(
        members.claim_authority, manager, seat_id=seat.id, basis=basis, uploads=[upload], files=files
    )


def companies_that_belong_together(director: Director) -> None:
    """Sister companies found and named; what would become of two entries that are merged, and that it cannot be now."""
    first, second = director.member_of("shota"), director.member_of("taku")
    act = staff(Role.administrator)
    row = members.MemberRow(
        names={"en": "Ginga Hotaru Doga", "ja": "銀河ほたる動画"}, reading="ギンガホタルドウガ", category="animation",
        country="JP",
    )  # fmt: skip
    twin = db.run(members.create_member, act, row=row).id
    db.run(members.add_sister, act, member_id=first, sister_id=second)

    def scene(one: Walker) -> None:
        for path in (f"/members/{first}", f"/members/{first}/sisters?q=a", f"/members/{first}/sisters?q=zzz"):
            one.opens(path)
        for query in ("?q=Ginga", f"?twin={twin}", f"?twin={second}"):
            one.opens(f"/members/{first}/merge{query}")
        one.page.goto(f"{director.site.url}/members/{first}/merge?twin={twin}")
        arrives(one, send(one.page), "/members/*/merge without a proof", status=422)

    director.stages("sakura", scene)
