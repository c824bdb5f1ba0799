"""Example data for building letter records. All names are fictional."""

from portal.letters.record.schema import (
    Consent,
    CountersignatureRecord,
    ExhibitRecord,
    LetterContent,
    ScheduledWork,
    Signatory,
)
from tests.support.images import make_png

SALT = "5a" * 32
DIGEST = "sha256:" + "ab" * 32


def make_letter_content(approved, **changes):
    defaults = {
        "reference": "FCA-2026-0001",
        "date": "2026-11-21",
        "languages": ("en", "ja"),
        "prevails": "en",
        "rehearsal": False,
        "association": {
            "names": {"en": "Fictional Creators Association", "ja": "架空創作者協会"},
            "address": {"en": ["1-2-3 Example, Tokyo"], "ja": ["東京都例示区1-2-3"]},
            "contact": "office@association.example",
        },
        "addressee": {
            "names": {"en": "Prompt Pictures Inc."}, "office": {"en": "Office of the General Counsel", "ja": "法務部"},
            "person": None, "address": {"en": ["1 Model Way"]},
        },
        "delivery": {"en": "By courier", "ja": "宅配便"},
        "subject": {"en": "Your video model", "ja": "貴社の動画生成モデルについて"},
        "revision": {"number": 3, "digest": DIGEST},
        "sections": {
            "en": [{"id": "facts", "heading": "Facts", "blocks": [{"id": "p1", "kind": "paragraph", "text": "We observed it."}]}],
            "ja": [{"id": "facts", "heading": "事実", "blocks": [{"id": "p1", "kind": "paragraph", "text": "確認した。"}]}],
        },
        "quorum": {
            "rule": {"kind": "share", "at_least": "2/3"},
            "sentence": {"en": "Two thirds of the roll.", "ja": "名簿の3分の2。"},
            "verdict": "reached",
            "tally": {"roll": approved + 1, "approved": approved, "declined": 0, "abstained": 0, "unanswered": 1},
        },
        "order": {"rule": "gojuon", "sentence": {"en": "In the order of the reading.", "ja": "五十音順。"}},
        "mandate": {"text": {"en": "To send this letter.", "ja": "本書の送付。"}, "digest": DIGEST},
        "log": {"origin": "log.association.example", "vkey": "log.association.example+00000000+AQ=="},
        "seal": {"subject": "CN=Seal", "fingerprint": DIGEST, "self_made": True, "timestamped": False},
        "verify_url": "https://portal.association.example/verify/FCA-2026-0001",
        "exhibits": (ExhibitRecord(title={"en": "A clip", "ja": "動画"}, captured_at="2026-10-01T03:04:05Z", sha256=DIGEST),),
        "countersignatures": (
            CountersignatureRecord({"en": "Hanako Shiken", "ja": "試験 花子"}, {"en": "Chair", "ja": "会長"}, "2026-11-20T01:00:00Z", DIGEST),
        ),
    }  # fmt: skip
    return LetterContent(**(defaults | changes))


SIGNATORIES = (
    Signatory(member_id="m1", names={"ja": "株式会社髙橋映像", "en": "Takahashi Eizo Inc."}, language="ja", category="animation", consent=Consent.public, signoff="sha256:" + "01" * 32),
    Signatory(member_id="m2", names={"ja": "吉祥工房", "en": "Kissho Kobo"}, language="ja", category="animation", consent=Consent.addressee, signoff="sha256:" + "02" * 32),
    Signatory(member_id="m3", names={"en": "Étoile Musique"}, language="en", category="music", consent=Consent.unnamed, signoff="sha256:" + "03" * 32),
    Signatory(member_id="m4", names={"ja": "𠮷田出版", "en": "Yoshida Publishing"}, language="ja", category="publishing", consent=Consent.public, signoff="sha256:" + "04" * 32),
)  # fmt: skip
WORKS = (
    ScheduledWork(
        owners=("m1",),
        title="青い彗星",
        titles={"ja": "青い彗星", "en": "Blue Comet"},
        kind="tv",
        year=2019,
        identifiers=("EIDR:10.5240/XXXX",),
    ),
    ScheduledWork(
        owners=("m1", "m4"), title='=LOVE, "the" film\nPart 2', titles={"en": "=LOVE"}, kind="film", year=None
    ),
    ScheduledWork(owners=("m1", "m2"), title="二人の庭", titles={"ja": "二人の庭"}, kind="tv", year=2020),
    ScheduledWork(owners=("m3",), title="Chanson secrète", titles={}, kind="music", year=1999),
    ScheduledWork(
        owners=("m4",),
        title="限定本",
        titles={"ja": "限定本"},
        kind="book",
        year=2001,
        identifiers=(),
        consent=Consent.addressee,
    ),
    ScheduledWork(owners=("m1", "m3"), title="Duo caché", titles={}, kind="music", year=2003),
    ScheduledWork(
        owners=("m4",),
        title="非公表の本",
        titles={"ja": "非公表の本"},
        kind="book",
        year=2002,
        identifiers=(),
        consent=Consent.withheld,
    ),
)


CHART = make_png("navy")
"""The image in the body of the third letter."""
