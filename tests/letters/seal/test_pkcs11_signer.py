"""A seal key in a PKCS#11 token signs there and cannot be extracted. Configuration errors are explained."""

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pkcs11
import pytest
from cryptography.hazmat.primitives.serialization import Encoding, load_der_public_key
from pkcs11 import Attribute, ObjectClass
from pkcs11.util.ec import encode_ec_public_key, encode_named_curve_parameters
from pkcs11.util.rsa import encode_rsa_public_key

from portal.letters.seal import pkcs11_signer
from portal.letters.seal.pkcs11_signer import Pkcs11Token, load_token_sealer
from portal.letters.seal.signer import SealKeyError, seal_pdf
from portal.letters.seal.trial import check_sealer
from portal.letters.verification.verdict import StepName, StepOutcome
from tests.letters.authorities import FakeAuthorities
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import AT, make_example_projection, render_stub_pdf
from tests.support.programs import require_program, softhsm
from tests.support.verification import verify_bytes

pytestmark = pytest.mark.integration

PIN = "2468"
TOKENS = {
    "Seal": ("letters",),
    "Curve": ("letters",),
    "Several": ("old", "new"),
    "Strict": ("always",),
    "Empty": (),
    "Bare": ("letters",),
}


@pytest.fixture(scope="module")
def token(tmp_path_factory):
    """Return a token that holds a key and its certificate. The module also has the other `TOKENS`."""
    module, folder = softhsm(), tmp_path_factory.mktemp("token")
    (folder / "tokens").mkdir()
    (folder / "conf").write_text(f"directories.tokendir = {folder}/tokens\nlog.level = ERROR\n")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SOFTHSM2_CONF", str(folder / "conf"))
        for name in TOKENS:
            command = [
                require_program("softhsm2-util"),
                "--init-token",
                "--free",
                "--label",
                name,
                "--pin",
                PIN,
                "--so-pin",
                "1357",
            ]
            subprocess.run(command, check=True, capture_output=True)
        authorities, library = FakeAuthorities(), pkcs11.lib(str(module))
        for name, keys in TOKENS.items():
            with library.get_token(token_label=name).open(rw=True, user_pin=PIN) as session:
                for key in keys:
                    generate_key(session, key, authorities, curve=name != "Seal", certified=name != "Bare")
        (folder / "root.pem").write_text(authorities.pem())
        yield Pkcs11Token(module, PIN, "Seal")


def generate_key(session, label, authorities, *, curve, certified):
    """Generate a key in the token and, if *certified*, store its certificate."""
    if curve:
        attributes = {Attribute.EC_PARAMS: encode_named_curve_parameters("secp256r1")}
        parameters = session.create_domain_parameters(pkcs11.KeyType.EC, attributes, local=True)
        public, _ = parameters.generate_keypair(
            store=True,
            label=label,
            id=label.encode(),
            private_template={Attribute.ALWAYS_AUTHENTICATE: label == "always"},
        )
        key = load_der_public_key(encode_ec_public_key(public))
    else:
        public, _ = session.generate_keypair(
            pkcs11.KeyType.RSA, 2048, store=True, label=label, id=label.encode()
        )
        key = load_der_public_key(encode_rsa_public_key(public))
    if certified:
        certificate = authorities._certificate(f"Seal {label}", key)
        session.create_object(
            {
                Attribute.CLASS: ObjectClass.CERTIFICATE,
                Attribute.CERTIFICATE_TYPE: pkcs11.CertificateType.X_509,
                Attribute.TOKEN: True,
                Attribute.LABEL: "its name is no help",
                Attribute.SUBJECT: certificate.subject.public_bytes(),
                Attribute.VALUE: certificate.public_bytes(Encoding.DER),
            }
        )


def root_certificate_path():
    """Return the path of the root certificate, which none of the tokens holds."""
    return Path(os.environ["SOFTHSM2_CONF"]).with_name("root.pem")


def test_token_key_that_requires_the_pin_for_each_signature_can_seal(token):
    check_sealer(load_token_sealer(replace(token, token="Strict"), root_certificate_path()), AT)


@pytest.mark.parametrize("name", ["Seal", "Curve"])
def test_rsa_and_ec_token_keys_produce_a_valid_seal(token, name):
    sealer = load_token_sealer(replace(token, token=name), root_certificate_path())
    assert (sealer.subject, len(sealer.chain_der)) == ("CN=Seal letters", 1)
    assert sealer.problem(AT) is None
    facts = {
        "subject": sealer.subject,
        "fingerprint": sealer.fingerprint,
        "self_made": False,
        "timestamped": False,
    }
    data = seal_pdf(render_stub_pdf(*make_example_projection(seal=facts)), sealer, reason="x", at=AT)
    verdict = verify_bytes(
        data, certificate_pem=sealer.pem(), log_vkey=None, proof_text=None, render=render_stub_pdf
    )
    steps = {step.name: step.outcome for step in verdict.steps}
    assert [
        steps[name] for name in (StepName.signature, StepName.coverage, StepName.docmdp, StepName.record)
    ] == [StepOutcome.passed] * 4, [str(step.message) for step in verdict.steps]


def test_token_key_cannot_be_extracted(token):
    with pkcs11_signer._open_session(token) as (_session, key):
        assert key[Attribute.SENSITIVE]
        assert not key[Attribute.EXTRACTABLE]
        with pytest.raises(pkcs11.AttributeSensitive):
            key[Attribute.PRIVATE_EXPONENT]


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"module": "/nowhere.so"}, "Cannot load /nowhere.so .* as a PKCS#11 module"),
        ({"module": "/etc/passwd"}, "Cannot load .* as a PKCS#11 module"),
        ({"token": "Seals"}, "Token “Seals” .* Available tokens: .*“Seal”"),
        ({"token": ""}, "Several tokens were found: .*RENSHO_SEAL_TOKEN"),
        ({"token": "Empty"}, "has no private key[.]"),
        ({"key": "Letters"}, "Private key “Letters” .* Available keys: “letters”"),
        ({"token": "Several"}, "several private keys: .*“(old|new)”.*RENSHO_SEAL_KEY"),
        ({"token": "Bare"}, "No certificate for the seal key"),
    ],
)
def test_token_misconfiguration_raises_a_specific_error(token, changes, message):
    with pytest.raises(SealKeyError, match=message):
        load_token_sealer(replace(token, **changes))


def test_token_key_is_selected_by_label(token):
    assert load_token_sealer(replace(token, token="Several", key="new")).subject == "CN=Seal new"


def test_a_wrong_pin_is_tried_once(token, monkeypatch):
    """A token locks after a few wrong attempts, and readiness pages would retry repeatedly."""
    bad_token = replace(token, pin="0000")
    with pytest.raises(SealKeyError, match="rejected the PIN in RENSHO_SEAL_PASSPHRASE"):
        load_token_sealer(bad_token)
    monkeypatch.setattr(pkcs11_signer, "_select_token", lambda _token: pytest.fail("asked again"))
    with pytest.raises(SealKeyError, match="rejected the PIN"):
        load_token_sealer(bad_token)


def test_installation_opens_with_a_token_and_detects_its_removal(token, tmp_path, monkeypatch):
    installation = open_test_installation(
        tmp_path / "installation", seal_module=token.module, seal_token="Curve", seal_passphrase=PIN
    )
    assert not installation.seal_facts()["self_made"]
    assert installation.sealer.problem(AT) is None
    real = pkcs11_signer.pkcs11.lib(str(token.module))
    monkeypatch.setattr(pkcs11_signer.pkcs11, "lib", lambda _path: Unplugged(real))
    assert "Token “Curve” (RENSHO_SEAL_TOKEN) not found" in str(installation.sealer.problem(AT))


class Unplugged:
    """A PKCS#11 library from which the token “Curve” has been removed."""

    def __init__(self, library):
        self.library = library

    def get_slots(self, token_present):
        return [
            slot
            for slot in self.library.get_slots(token_present=token_present)
            if "Curve" not in str(slot.get_token())
        ]
