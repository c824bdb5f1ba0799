"""A full record with the evidence that a certificate prints."""

from portal.core.i18n.messages import msg
from tests.support.pdf.examples import make_full_record

_EVENTS = (
    "Campaign created",
    "Revision %(n)s published",
    "Vote %(n)s opened",
    "Vote %(n)s passed",
    "Signing reopened",
    "Vote %(n)s passed",
)


def make_certificate_record(signers, languages=("en", "ja")):
    """Return a record in which *signers* companies signed with an emailed code and one did not answer."""
    members = [(f"株式会社第{n}スタジオ", f"Studio {n}, Inc.", "animation") for n in range(signers)]
    record = make_full_record(members=members, languages=tuple(languages))
    at = "3 Nov 2026, 05:00 UTC"
    evidence = [
        [msg(name).render(language), value]
        for language in languages
        for name, value in (
            ("Answer", "承認" if language == "ja" else "Approved"),
            ("Answered by", "架空 直子"),
            ("Answered at", at),
            ("Basis of authority", "Head of Legal"),
            ("Signing authority declared by the signer", at),
            ("Requested by", f"Nora Quill {at}"),
            ("Signed in with", f"{msg('Emailed code').render(language)} {at}"),
        )
    ]
    sentence = {"en": "At least 2/3 of the members approve", "ja": "会員の3分の2以上が承認"}
    record["counted"] = {
        "deadline": "2026-11-15T08:00:00Z",
        "assurance": "standard",
        "sender": {"name": "Nora Quill", "countersigned": False},
        "conditions": [{"sentence": sentence, "have": signers, "need": 2, "met": True, "depth": 0}],
        "answers": {item["member"]: {"evidence": list(evidence)} for item in record["signatories"]["named"]},
        "timeline": [
            {"words": msg(text, n=1).render_by_language(languages), "at": f"2026-11-0{day}T05:00:00Z"}
            for day, text in enumerate(_EVENTS, 1)
        ],
    }
    return record
