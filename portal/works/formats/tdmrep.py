"""Reservations of text and data mining in the form that programs read (TDMRep). Pure.

W3C Community Group, *TDM Reservation Protocol*, final report of 10 May 2024
(w3.org/community/reports/tdmrep/CG-FINAL-tdmrep-20240510): a file on each web server says for which of
its paths mining is reserved, and names a policy (a profile of ODRL 2.2) with whom to ask.
"""

from __future__ import annotations

import io
import json
import re
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import quote, urlsplit

from portal.core.i18n.messages import msg

RULES: Final = ".well-known/tdmrep.json"
"""Where on a server the rules are looked for; the report fixes it."""
POLICY: Final = "policies/tdm-policy.json"
"""Where on a server the policy is; the rules name its address."""
_ASCII: Final = "".join(map(chr, range(33, 127)))
_HOST: Final = re.compile(r"[a-z0-9_]([a-z0-9._-]*[a-z0-9])?")


@dataclass(frozen=True)
class Holder:
    """Who has to be asked; ``email`` may be empty."""

    name: str
    email: str = ""


@dataclass(frozen=True)
class Site:
    """One web server: ``origin`` as in ``https://works.example``, and the paths that are reserved there."""

    origin: str
    locations: tuple[str, ...]

    @property
    def folder(self) -> str:
        """Its folder in the archive; a port stands behind an underscore, which every system takes."""
        return self.origin.partition("://")[2].replace(":", "_")


def sites(addresses: Iterable[str]) -> tuple[Site, ...]:
    """The web servers of *addresses* in order; those that name no server are left out.

    Where a server is reached with and without TLS, it is one, and its policy is named with.
    """
    found: dict[str, tuple[set[str], set[str]]] = {}
    for address in addresses:
        parted = _parted(address)
        if parted is not None:
            scheme, server, location = parted
            schemes, locations = found.setdefault(server, (set(), set()))
            schemes.add(scheme)
            locations.add(location)
    return tuple(
        # Of several patterns that match, the first holds: the longest stand first.
        Site(f"{max(schemes)}://{server}", tuple(sorted(locations, key=lambda one: (-len(one), one))))
        for server, (schemes, locations) in sorted(found.items())
    )


def _parted(address: str) -> tuple[str, str, str] | None:
    """Scheme, server and pattern of an address.

    A pattern holds for all that begins so. An address that ends in a slash is taken for a folder with all
    that is in it; any other for this one page: ``/works/1`` must not reserve ``/works/12``.
    """
    try:
        parts = urlsplit(address)
        host = (parts.hostname or "").encode("idna").decode("ascii")
        port = parts.port
    except ValueError:  # also what IDNA refuses
        return None
    if parts.scheme not in {"http", "https"} or not _HOST.fullmatch(host):
        return None
    path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    # Both characters mean something in a pattern; others than ASCII are compared as they are sent.
    path = quote(path.replace("*", "%2A").replace("$", "%24"), safe=_ASCII)
    server = host if port in {None, 80, 443} else f"{host}:{port}"
    return parts.scheme, server, path if path.endswith("/") else f"{path}$"


def rules(site: Site) -> list[dict[str, Any]]:
    """The site's ``tdmrep.json``."""
    policy = f"{site.origin}/{POLICY}"
    return [{"location": one, "tdm-reservation": 1, "tdm-policy": policy} for one in site.locations]


def policy(site: Site, holder: Holder) -> dict[str, Any]:
    """The site's policy: mining is permitted to who has first obtained the holder's consent."""
    assigner = {"uid": site.origin, "vcard:fn": holder.name}
    if holder.email:
        assigner["vcard:hasEmail"] = f"mailto:{holder.email}"
    return {
        "@context": ["http://www.w3.org/ns/odrl.jsonld", "http://www.w3.org/ns/tdmrep.jsonld"],
        "@type": "Offer",
        "profile": "http://www.w3.org/ns/tdmrep",
        "uid": f"{site.origin}/{POLICY}",
        "assigner": assigner,
        "permission": [{"action": "tdm:mine", "duty": [{"action": "obtainConsent"}]}],
    }


def archive(addresses: Iterable[str], holder: Holder, language: str) -> bytes:
    """A ZIP with a folder for each web server, and a text in *language* that says what to do with them."""
    found = sites(addresses)
    files = {"README.txt": _readme(found, language)}
    for site in found:
        files[f"{site.folder}/{RULES}"] = _json(rules(site))
        files[f"{site.folder}/{POLICY}"] = _json(policy(site, holder))
    return zipped({name: text.encode() for name, text in files.items()})


def zipped(files: Mapping[str, bytes]) -> bytes:
    """The files as a ZIP that is the same for the same files."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as into:
        for name, data in files.items():
            into.writestr(zipfile.ZipInfo(name), data, zipfile.ZIP_DEFLATED)
    return out.getvalue()


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, indent=2) + "\n"


def _readme(found: Sequence[Site], language: str) -> str:
    addresses = "\n".join(f"{one.origin}/{path}" for one in found for path in (RULES, POLICY))
    first, where, *others = (one.render(language) for one in _EXPLAINED)
    return "\n\n".join((first, where, addresses, *others)) + "\n"


_EXPLAINED: Final = (
    msg(
        "These files tell programs that text and data mining of your works is reserved (TDM Reservation "
        "Protocol of a W3C Community Group)."
    ),
    msg(
        "There is a folder for each web server. Put what is in it at the top of that server, so that the "
        "files are found at these addresses:"
    ),
    msg(
        "Do this only on servers that your company runs. If another company runs one, send it the folder and "
        "ask. If there is a tdmrep.json already, add these rules to it."
    ),
    msg(
        "An address that ends in / stands for everything beneath it, any other for that page alone. Look "
        "through the rules before you publish them."
    ),
    msg("Your computer may hide folders whose name begins with a dot. They must be copied all the same."),
    msg(
        "What the files do not do: they stop no program, and they say nothing about copies of your works "
        "elsewhere. Whether they are enough is for your lawyers to say."
    ),
)
