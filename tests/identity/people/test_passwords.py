"""Password policy, password hashing, and email address validation and normalization."""

import argon2
import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.identity.people import passwords
from portal.identity.people.email_addresses import address_key, get_email_error

pytestmark = pytest.mark.usefixtures("real_password_hashing")


@pytest.mark.parametrize(
    "password",
    [
        "four ginkgo leaves on my desk",
        "私たちは銀杏並木を静かに歩いた朝",
        "8392 0184 7562 910",
        "xK2-vR9_qL5.tB7wZ",
        "ein Pferd frisst keinen Gurkensalat",
        "             a quiet moon rises",
        "x" + "é̀ñ中🦊ß" * 40,
    ],
)
@pytest.mark.asvs("6.2.9")
def test_strong_password_is_accepted(password):
    assert passwords.get_password_error(password, ("aya@mizuki.example", "水城 彩")) is None


@pytest.mark.parametrize(
    "password",
    [
        "", "short", "fourteen chars", "a" * 15, "a" * 1025, "123456789012345", "abcabcabcabcabcabc", "abcdefghijklmnop",
        "passwordpassword", "Password1234567", "p@ssw0rd p@ssw0rd", "P4$$word2026!!!", "welcome to japan 2026", "correct horse battery staple",
        "qwertyuiopasdfghjkl", "rensho portal 2026!", "mizuki mizuki mizuki", "aya@mizuki.example1", "水城彩水城彩水城彩水城彩水城彩", "letmein-letmein-1",
        "０１２３４５６７８９０１２３４５",
    ],
)  # fmt: skip
def test_weak_password_is_rejected_with_reason(password):
    problem = passwords.get_password_error(password, ("aya@mizuki.example", "水城 彩", "水城彩"))
    assert problem is not None
    assert len(problem.render("ja")) > 5


@pytest.mark.asvs("6.2.4", "6.2.12")
def test_breached_passwords_are_rejected():
    long_enough = [
        password
        for password in passwords.load_breached_passwords()
        if len(password) >= passwords.MIN_PASSWORD_LENGTH
    ]
    assert len(passwords.load_breached_passwords()) >= 3_000
    assert len(long_enough) > 20
    assert [password for password in long_enough if passwords.get_password_error(password) is None] == []
    assert passwords.get_password_error(max(long_enough, key=len).upper()) is not None


@pytest.mark.asvs("6.2.5")
def test_password_policy_has_no_composition_rules():
    assert passwords.get_password_error("alllowercaseyetlongenoughtobegood") is None


@given(st.text(min_size=15, max_size=200))
def test_arbitrary_password_is_accepted_or_gets_a_readable_error(text):
    error = passwords.get_password_error(text, (text[:5],))
    assert error is None or error.render("ja")


@pytest.mark.variation
@pytest.mark.asvs("11.4.2", "11.4.4")
def test_password_hash_is_salted_argon2id_with_expected_cost():
    stored = passwords.hash_password("four ginkgo leaves")
    assert stored.startswith("$argon2id$v=19$m=19456,t=2,p=1$")
    assert stored != passwords.hash_password("four ginkgo leaves")
    assert passwords.verify_password(stored, "four ginkgo leaves")
    assert not passwords.verify_password(stored, "four ginkgo leaveS")
    assert not passwords.verify_password(None, "nobody has this password")
    assert not passwords.verify_password("not a hash", "x")
    assert not passwords.verify_password(stored, "x" * 5_000_000)


@pytest.mark.variation
def test_password_is_unicode_normalized_before_verification():
    assert passwords.verify_password(
        passwords.hash_password("ｆｏｕｒ ginkgo ﾊﾞ leaves é"), "four ginkgo バ leaves é"
    )


@pytest.mark.variation
def test_unknown_account_verifies_dummy_hash_of_equal_cost(monkeypatch):
    """The soak measures the resulting response times (test_timing.py)."""
    stored, verified = passwords.hash_password("four ginkgo leaves"), []
    verify = argon2.PasswordHasher.verify

    def record(hasher, password_hash, password):
        verified.append(argon2.extract_parameters(password_hash))
        return verify(hasher, password_hash, password)

    monkeypatch.setattr(argon2.PasswordHasher, "verify", record)
    assert not passwords.verify_password(stored, "wrong")
    assert not passwords.verify_password(None, "wrong")
    assert verified == [argon2.extract_parameters(stored)] * 2


@pytest.mark.parametrize(
    ("address", "variant"),
    [
        ("Aya@Mizuki.example", "aya@mizuki.EXAMPLE"),
        (" aya@mizuki.example ", "aya@mizuki.example"),
        ("ａｙａ@mizuki.example", "aya@mizuki.example"),
        ("straße@x.example", "STRASSE@x.example"),
    ],
)
def test_equivalent_email_addresses_have_same_key(address, variant):
    assert address_key(address) == address_key(variant)


@given(st.text(max_size=60))
def test_email_address_key_is_idempotent(text):
    assert address_key(address_key(text)) == address_key(text)


@pytest.mark.parametrize("address", ["aya@mizuki.example", "山@例え.example", "a.b+c@x.co.example"])
def test_valid_email_address_is_accepted(address):
    assert get_email_error(address) is None


@pytest.mark.parametrize(
    "address",
    [
        "",
        "aya",
        "aya@",
        "@x.example",
        "a b@x.example",
        "a@x.example\nBcc: b@x.example",
        "a@b@c.example",
        "a@localhost",
        "x" * 330 + "@x.example",
        "ﷺ" * 20 + "@x.example",  # Its comparison key has 370 characters.
    ],
)
def test_invalid_email_address_is_rejected(address):
    assert get_email_error(address) is not None


@pytest.mark.variation
def test_shared_hash_applies_only_to_given_password_inside_context_manager():
    with passwords.share_password_hash("published"):
        shared = passwords.hash_password("published")
        assert passwords.hash_password("published") == shared
        assert passwords.verify_password(passwords.hash_password("private"), "private")
    assert passwords.verify_password(shared, "published")
    assert passwords.hash_password("published") != shared
