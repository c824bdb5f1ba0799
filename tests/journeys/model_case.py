"""The steps of the model case, taken in Japanese through pages and emails. No member has an account.

Most steps happen before 09:00 in Tokyo, when the date in UTC is still the day before.
"""

import io
import re
import zipfile
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Self

from flask import Flask
from PIL import Image
from werkzeug.test import TestResponse

from portal.drafting.wizard import examples
from tests.support.audit.contents import Email, read_emails
from tests.support.audit.wishes import Wishes
from tests.support.client import CODE_PATTERN, LINK_PATTERN, Browser, get_text, read_authenticator
from tests.walk.installation import Installation

START = datetime.fromisoformat("2026-11-09T10:00+09:00")
STAFF = "sakura@alliance.example"
_PASSWORD = "paper boats under the bridge"


@dataclass(frozen=True)
class Company:
    name: str
    name_en: str
    reading: str
    email: str
    works: tuple[str, ...]
    naming: str | None = "public"
    """None if the company declines."""


class JapaneseBrowser(Browser):
    """A browser that prefers Japanese. Any error page, or page in another language, fails the test."""

    def __init__(self, app: Flask) -> None:
        super().__init__(app, "ja")

    def show(self, response: TestResponse) -> Self:
        super().show(response)
        assert (self.status, self.html.get("lang")) == (200, "ja"), self.page
        return self

    @property
    def text(self) -> str:
        return get_text(self.html.find(".//main"))


class ModelCase:
    def __init__(self, installation: Installation, companies: Sequence[Company], wishes: Wishes) -> None:
        self.app, self.companies = installation.app, companies
        self._installation, self._wishes = installation, wishes
        self.staff = JapaneseBrowser(self.app)

    def read_mail(self, to: str) -> list[Email]:
        self._installation.run_worker()
        return [mail for mail in read_emails(self._installation.settings.outbox_dir) if mail.to == to]

    def _find_in_mail(self, to: str, pattern: str) -> str:
        return str(re.findall(pattern, "\n".join(mail.body for mail in self.read_mail(to)))[-1])

    def wait_until(self, time_in_tokyo: str) -> None:
        """Move the clock, and sign staff in again."""
        self._installation.run_worker()
        self._installation.wait(datetime.fromisoformat(f"{time_in_tokyo}+09:00") - datetime.now(START.tzinfo))
        self._installation.run_worker()
        self.staff = JapaneseBrowser(self.app).open("/sign-in").submit(email=STAFF, password=_PASSWORD)
        self.staff.submit(code=self._authenticator.now())

    def open_link(self, company: Company) -> JapaneseBrowser:
        self._installation.wait(timedelta(minutes=1))
        return JapaneseBrowser(self.app).open(self._find_in_mail(company.email, LINK_PATTERN))

    def enter(self, company: Company, task: str = "view") -> JapaneseBrowser:
        """Open the company's newest link in a new browser, and enter the emailed code."""
        visitor = self.open_link(company).submit(task=task)
        return visitor.submit(email_code=self._find_in_mail(company.email, CODE_PATTERN))

    def set_up(self) -> None:
        staff = self.staff.open(self._installation.print_setup_link().path).submit(
            name="雲野 さくら",
            email=STAFF,
            password=_PASSWORD,
            association="架空コンテンツ連合会",
            officer_title="代表理事",
            timezone="Asia/Tokyo",
        )
        self._authenticator = read_authenticator(staff.page)
        staff.submit(new_code=self._authenticator.now())
        staff.open("/association/edit").submit(
            name_en="Fictional Content Alliance",
            name_ja="架空コンテンツ連合会",
            code="FCA",
            address_en="4-1 Kumonocho, Mikazuki-ku, Tokyo",
            address_ja="東京都三日月区雲ノ町4-1",
        )
        for company in self.companies:
            staff.open("/members/new").submit(
                name_en=company.name_en, name_ja=company.name, name_kana=company.reading
            )

    def share_draft(self) -> None:
        """Compose the example letter, whose first demand is due on 18 December, and circulate it."""
        staff = self.staff.open("/letters/new")
        staff.submit(start="template", addressee="Example Motion Labs, Inc.", collects_works="y")
        self.campaign = "/".join(staff.path.split("/")[:3])
        brief = (examples.FOLDER / "brief.toml").read_text(encoding="utf-8")
        staff.open(f"{self.campaign}/letters/new").submit(text=brief).follow_link("/exhibits/several")
        staff.submit(**{f"exhibit{n}-file": (io.BytesIO(b"%d" % n), f"{n}.txt") for n in range(1, 5)})
        self.draft = staff.path.removesuffix("/edit")
        lines = "\n".join(f"{company.name}, 法務 花子, {company.email}" for company in self.companies)
        staff.open(f"{self.draft}/signers").submit(lines=lines)
        staff.open(f"{self.draft}/review").submit(circulate="1")

    def upload_works(self, company: Company) -> None:
        table = "作品名,種別\n" + "".join(f'"{title}",映画\n' for title in company.works)
        visitor = self.enter(company, "works")
        visitor.submit(file=(io.BytesIO(table.encode()), "works.csv")).submit("/drafts/.*/confirm")

    def offer_evidence(self, company: Company, prompt: str) -> None:
        """Offer a screenshot of the company's first work, which staff accept."""
        image = io.BytesIO()
        Image.new("RGB", (320, 180), (self.companies.index(company), 90, 160)).save(image, "PNG")
        self.enter(company, "evidence").submit(
            file=(io.BytesIO(image.getvalue()), "画面.png"),
            work=company.works[0],
            prompt=prompt,
            captured_at="2026-11-05T07:30",
        )
        self.staff.open(self._find_in_mail(STAFF, r"/campaigns/\w+/exhibits")).follow_link("/exhibit-offers/")
        self.staff.submit(title_en="Generated image", title_ja="生成された画像")

    def request_signatures(self) -> None:
        self.status = self.staff.open(f"{self.draft}/review").submit(send="1").path
        assert self.status.startswith("/rounds/"), self.staff.text

    def answer(self, company: Company) -> None:
        visitor = self.open_link(company)
        if company.naming:
            self._wishes.choose(company.name, company.naming)
            visitor.submit(title="法務部長", naming=company.naming)
        else:
            visitor.submit(title="法務部長", decision="decline", reason="今回は見送ります。")
        visitor.submit(email_code=self._find_in_mail(company.email, CODE_PATTERN))
        if not visitor.path.startswith("/signoffs/"):
            visitor.submit(decision="approve")
        assert visitor.path.startswith("/signoffs/"), visitor.text

    def issue(self) -> str:
        """Countersign, and return the letter's path."""
        self.staff.open(self.status).submit("/issue", password=_PASSWORD)
        self._installation.run_worker()
        return self.staff.open(self.status).page.find_links(r"/issues/\w+/send")[0].removesuffix("/send")

    def publish(self) -> None:
        self.staff.open(self.status).submit("/publish", with_press="1")

    def open_correspondence(self) -> JapaneseBrowser:
        return self.staff.open(f"{self.campaign}/correspondence")

    def record_response(self, at: str, summary: str, *outcomes: str) -> None:
        self.open_correspondence().follow_link("/responses/new").submit(
            received_at=at,
            from_text="先方法務部",
            summary=summary,
            file=(io.BytesIO(summary.encode()), "回答書.txt"),
            **{f"demand_{number}": outcome for number, outcome in enumerate(outcomes, start=1)},
        )
        self.staff.open(self.staff.page.find_links(r"/responses/\w+/share$")[-1]).submit("/share")

    def open_next_steps(self) -> JapaneseBrowser:
        return self.staff.open(f"{self.campaign}/next")

    def download_draft(self, purpose: str) -> bytes:
        staff = self.open_next_steps().follow_link(f"/prepared/{purpose}")
        return staff.download(staff.page.find_links("as=docx")[0])

    def export_litigation_file(self) -> dict[str, bytes]:
        task = self.open_next_steps().submit("/litigation-file").path
        self._installation.run_worker()
        data = self.staff.download(self.staff.open(task).page.find_links("/file$")[0])
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return {name: archive.read(name) for name in archive.namelist()}
