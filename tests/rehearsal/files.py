"""Input files for rehearsal tests: four fictional members and their works lists."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

from portal.rehearsal import runner
from portal.worker import make_worker
from tests.support.cli import run_command

EDITIONS = ("addressee", "public")
ALL_FILES = {
    *(
        name
        for e in EDITIONS
        for name in (f"letter.{e}.pdf", f"record.{e}.json", f"schedule.{e}.csv", f"letter.{e}.tlog-proof")
    ),
    "checkpoint",
    "log.vkey",
    "seal.pem",
    "outbox",
}

MEMBERS = """slug,name_en,name_ja,name_kana,category,country,contact_email
yoshida,Yoshida Animation Studio,𠮷田アニメーション合同会社,ヨシダアニメーション,animation,JP,legal@yoshida.example
takahashi,Takahashi Eizo Inc.,髙橋映像株式会社,タカハシエイゾウ,animation,JP,
yamazaki,"Yamazaki Shuppan Co., Ltd.",株式会社山﨑出版,ヤマザキシュッパン,publishing,JP,legal@yamazaki.example
eclair,Studio Éclair d'Étoile SAS,ステュディオ・エクレール・デトワール,ステュディオエクレールデトワール,music,FR,legal@yamazaki.example
"""
IN_ORDER = ("eclair", "takahashi", "yamazaki", "yoshida")  # ス タ ヤ ヨ
WORKS = {
    "yoshida": "題名,英題,種別,発表年\nねこ町郵便局,Cat Town Post Office,テレビ,2009\n霧の灯台守,Keeper of the Misty Light,映画,2016\n",
    "takahashi": "題名,英題,種別,発表年\n髙橋さんの塔,The Tower of Mr Takahashi,テレビ,2014\n霧の灯台守,Keeper of the Misty Light,映画,2016\n",
    "yamazaki": "題名,英題,種別,発表年\nほうき星の台所,The Comet Kitchen,漫画,2012\n",
    "eclair": "Title,Kind,Year\nLe Phare aux œufs d'été,film,2019\n",
}


@dataclass(frozen=True)
class Inputs:
    """The paths of the members table, the works lists and the output, under *folder*."""

    folder: Path

    @property
    def members(self) -> Path:
        return self.folder / "members.csv"

    @property
    def works(self) -> Path:
        return self.folder / "works"

    @property
    def out(self) -> Path:
        return self.folder / "out"


def write_inputs(folder: Path) -> Inputs:
    inputs = Inputs(folder)
    inputs.works.mkdir(parents=True)
    inputs.members.write_text(MEMBERS, encoding="utf-8")
    for slug, text in WORKS.items():
        (inputs.works / f"{slug}.csv").write_text(text, encoding="utf-8")
    return inputs


def rehearse(
    inputs: Inputs,
    *,
    works: Path | None = None,
    brief: Path | None = None,
    quorum: str = "2/3",
    approve: int | None = None,
    order: str = "gojuon",
) -> bool:
    """Run the rehearsal in this process."""
    return runner.run_rehearsal(
        inputs.members,
        works or inputs.works,
        inputs.out,
        brief=brief,
        quorum_rule=quorum,
        approve=approve,
        order=order,
        make_worker=make_worker,
        language="en",
    )


def verify_offline(
    data: Path, file: Path, beside: Path, edition: str, *more: str
) -> subprocess.CompletedProcess[str]:
    """Run ``rensho verify --offline`` on *file*, with the key, certificate and proof in *beside*."""
    return run_command(
        data,
        "verify",
        "--offline",
        "--key",
        beside / "log.vkey",
        "--cert",
        beside / "seal.pem",
        "--proof",
        beside / f"letter.{edition}.tlog-proof",
        *more,
        file,
    )
