"""Personal links and emailed codes: storage, expiry, revocation, rate limits and when codes are not allowed."""

import hmac
from dataclasses import replace
from hashlib import sha256
from types import SimpleNamespace

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.encryption import get_current_secret
from portal.core.errors import Forbidden, NotFound, RateLimitExceeded, ValidationError
from portal.identity import rate_limits
from portal.identity.accounts import disable_account
from portal.notifications import mailer
from portal.signoffs.requests import codes, links
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.privacy import erase_signer
from portal.signoffs.requests.recipients import list_round_recipients
from tests.bench.query_counter import count_queries
from tests.support.actors import anonymous_actor
from tests.support.factories import configure
from tests.support.rows import insert
from tests.support.sessions import ensure_authenticator
from tests.support.signoffs.requests import (
    EMAIL,
    create_account,
    dismiss_requests,
    get_code,
    latest_token,
    manage,
    open_vote,
    send_request,
    start_code_session,
)


@pytest.fixture
def distinct_codes(monkeypatch):
    numbers = iter(range(700_001, 700_100))
    monkeypatch.setattr(codes, "secrets", SimpleNamespace(randbelow=lambda _limit: next(numbers)))


def open_link(token, **later):
    return db.read(links.open_link, anonymous_actor(**later), token=token)


def use_code(token, code, **later):
    return codes.open_code_session(anonymous_actor(**later), token=token, code=code)


def dump_database():
    def dump(session, _actor):
        return repr([session.execute(sa.select(table)).all() for table in db.Base.metadata.tables.values()])

    return db.read(dump, anonymous_actor())


@pytest.mark.variation
def test_opening_link_writes_nothing_and_masks_email_address(vote):
    token = send_request(vote)
    before = dump_database()
    link = open_link(token)
    assert dump_database() == before
    assert (link.round_id, link.masked_email, link.needs_sign_in) == (
        vote.round.id,
        "c•••@company.example",
        False,
    )
    assert EMAIL not in repr(link)


@pytest.mark.variation
def test_sending_code_stays_within_sql_statement_budget(vote):
    token = send_request(vote)
    with count_queries() as counts:
        db.run(codes.send_code, anonymous_actor(), token=token)
    assert counts.statements <= 20


@pytest.mark.variation
@pytest.mark.asvs("6.5.2")
def test_links_and_codes_are_stored_hashed(vote):
    token = send_request(vote)
    code, stored = get_code(token), dump_database()
    assert token not in stored
    assert f"'{code}'" not in stored
    assert sha256(code.encode()).hexdigest() not in stored


def test_personal_link_expires_30_days_after_deadline(vote):
    token = send_request(vote)
    assert open_link(token, days=32)
    with pytest.raises(NotFound):
        open_link(token, days=34)


@pytest.mark.parametrize(
    "change", ["revoke", "resend", "replace", pytest.param("erase", marks=pytest.mark.variation)]
)
def test_revoked_link_and_its_code_are_rejected(vote, change):
    token = send_request(vote)
    code = get_code(token)
    {
        "revoke": lambda: manage(vote, dismiss_requests),
        "resend": lambda: manage(vote, requests.resend_request),
        "replace": lambda: send_request(vote, "other@company.example"),
        "erase": lambda: db.run(
            erase_signer, vote.staff, emails=[EMAIL], name="—", instead="x@erased.invalid"
        ),
    }[change]()
    for attempt in (lambda: open_link(token), lambda: get_code(token), lambda: use_code(token, code)):
        with pytest.raises(NotFound):
            attempt()


@pytest.mark.variation
@pytest.mark.both_databases
def test_reminder_adds_link_and_earlier_link_stays_valid(vote):
    first = send_request(vote)
    manage(vote, requests.remind_request)
    assert latest_token() != first
    assert open_link(first).id == open_link(latest_token()).id


@pytest.mark.asvs("6.5.1", "6.6.2")
@pytest.mark.both_databases
def test_emailed_code_is_single_use_short_lived_and_bound_to_link(vote):
    token, other = send_request(vote), send_request(vote, "other@company.example", 1)
    get_code(other)
    code = get_code(token)
    for attempt in (
        lambda: use_code(other, code),
        lambda: use_code(token, ""),
    ):
        with pytest.raises(ValidationError):
            attempt()
    with pytest.raises(ValidationError):
        use_code(token, code, minutes=11)
    assert use_code(token, code.translate(str.maketrans("0123456789", "０１２３４５６７８９")))
    with pytest.raises(ValidationError):
        use_code(token, code)


@pytest.mark.both_databases
@pytest.mark.parametrize("used", [1, pytest.param(3, marks=pytest.mark.variation)])
def test_fourth_code_ends_the_oldest_and_using_one_ends_all(vote, distinct_codes, used):
    token = send_request(vote)
    sent = [get_code(token, minutes=minutes) for minutes in (0, 1, 2, 8)]
    assert not [code for code in sent if f"'{code}'" in dump_database()]
    with pytest.raises(ValidationError):
        use_code(token, sent[0], minutes=8)
    assert use_code(token, sent[used], minutes=8)
    for code in sent[1:]:
        with pytest.raises(ValidationError):
            use_code(token, code, minutes=8)


def test_new_code_does_not_extend_an_earlier_one(vote, distinct_codes):
    token = send_request(vote)
    first, second = get_code(token), get_code(token, minutes=9)
    with pytest.raises(ValidationError):
        use_code(token, first, minutes=11)
    assert use_code(token, second, minutes=11)


def test_clearing_the_latest_code_ends_earlier_ones_for_good(vote, distinct_codes):
    token = send_request(vote)
    first, _second = get_code(token), get_code(token)
    clear = sa.update(SignatureRequest).values(code_hash=None)  # As restoring a backup does.
    db.run(lambda session, _actor: session.execute(clear).close(), vote.staff)
    with pytest.raises(ValidationError):
        use_code(token, first)
    get_code(token)
    with pytest.raises(ValidationError):
        use_code(token, first)


@pytest.mark.variation
def test_code_stored_by_version_0_5_works_after_another_is_sent(vote):
    token, key = send_request(vote), get_current_secret(mailer.get_mailer().secret_key).encode()
    stored = hmac.new(key, f"rensho/email-code/1\n{open_link(token).id}\n123456".encode(), "sha256")
    store = sa.update(SignatureRequest).values(
        code_hash=stored.hexdigest(), code_sent_at=anonymous_actor().at
    )
    db.run(lambda session, _actor: session.execute(store).close(), vote.staff)
    get_code(token)
    assert use_code(token, "123456")


def test_new_code_does_not_reset_wrong_guesses(vote, monkeypatch):
    monkeypatch.setattr(codes, "MAX_WRONG_CODES", 2)
    token, sent = send_request(vote), []
    for _ in range(2):
        sent.append(get_code(token))
        with pytest.raises(ValidationError):
            use_code(token, "wrong")
    for code in sent:
        with pytest.raises(Forbidden, match="Too many"):
            use_code(token, code)


@pytest.mark.asvs("6.6.3")
@pytest.mark.both_databases
def test_code_guesses_are_rate_limited(vote):
    token, actor = send_request(vote), anonymous_actor()
    code = get_code(token)
    for _ in range(5):
        with pytest.raises(ValidationError):
            codes.open_code_session(actor, token=token, code="wrong")
    with pytest.raises(RateLimitExceeded):
        codes.open_code_session(actor, token=token, code=code)


@pytest.mark.variation
def test_guesses_from_one_network_are_counted_across_links(vote, monkeypatch):
    buckets = [replace(bucket, free=1) for bucket in rate_limits.LIMITS["code-guess"]]
    monkeypatch.setitem(rate_limits.LIMITS, "code-guess", buckets)
    first, second = send_request(vote), send_request(vote, "other@company.example", member=1)
    actor = anonymous_actor()
    with pytest.raises(ValidationError):
        codes.open_code_session(actor, token=first, code="wrong")
    with pytest.raises(RateLimitExceeded):
        codes.open_code_session(actor, token=second, code="wrong")


@pytest.mark.both_databases
def test_slow_code_guessing_locks_link_until_resent(vote):
    token = send_request(vote)
    for hours in range(codes.MAX_WRONG_CODES):
        with pytest.raises(ValidationError):
            use_code(token, "wrong", hours=2 * hours)
    with pytest.raises(Forbidden, match="Too many"):
        get_code(token, days=2)
    manage(vote, requests.resend_request)
    assert start_code_session(latest_token())


@pytest.mark.both_databases
def test_code_requests_are_rate_limited(vote):
    token, actor = send_request(vote), anonymous_actor()
    for _ in range(3):
        db.run(codes.send_code, actor, token=token)
    with pytest.raises(RateLimitExceeded):
        db.run(codes.send_code, actor, token=token)


@pytest.mark.parametrize("reason", ["second factor", "everyone", "provider", "linked", "disabled"])
def test_emailed_code_is_rejected_if_account_needs_stronger_sign_in_or_is_disabled(vote, reason):
    person, token = create_account(), send_request(vote)
    code = get_code(token)

    def add_provider(session, _actor, domain):
        provider = insert(session, "oidc_provider", member_id=vote.member_ids[0], domains=[domain])
        if reason == "linked":
            insert(session, "oidc_identity", provider_id=provider["id"], person_id=person.id)

    {
        "second factor": lambda: ensure_authenticator(person.id),
        "everyone": lambda: configure(second_factor_for_all=True),
        "provider": lambda: db.run(add_provider, vote.staff, "company.example"),
        "linked": lambda: db.run(add_provider, vote.staff, "elsewhere.example"),
        "disabled": lambda: db.run(disable_account, vote.staff, person_id=person.id),
    }[reason]()
    assert open_link(token).needs_sign_in
    for attempt in (lambda: get_code(token), lambda: use_code(token, code)):
        with pytest.raises(Forbidden):
            attempt()


def test_emailed_code_is_unavailable_at_strict(draft):
    token = send_request(open_vote(draft, "strict"))
    with pytest.raises(Forbidden):
        get_code(token)


@pytest.mark.both_databases
def test_round_recipients_include_requested_signer_but_not_works_delegate(vote):
    send_request(vote)
    send_request(vote, "works@company.example", use_case=requests.request_works)
    recipients = db.read(
        lambda s, _actor: list_round_recipients(s, vote.round.id, vote.member_ids[:2]), vote.staff
    )
    assert [len(recipients[member_id]) for member_id in vote.member_ids[:2]] == [2, 1]
    assert recipients[vote.member_ids[0]][1].email == EMAIL
