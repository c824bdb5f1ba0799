"""The style sheet and the script of all pages: one file each, put together from static/ at the start.

Their addresses hold a digest of their bytes, so that browsers keep them for good; a page is then one
request itself, one each for style, script and mark. Nothing is translated or rewritten on the way: comments
and unused design tokens are left out, that is all, so that what is debugged is what was written.
"""

from __future__ import annotations

import gzip
import re
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Final

from flask import Blueprint, Flask, Response, current_app, request, url_for
from flask.typing import ResponseReturnValue

from portal.core.errors import NotFound
from portal.web.access import public

bp = Blueprint("assets", __name__)
_VERSION = re.compile(r"rensho-[0-9a-f]{20}\.(css|js)")

TOKENS: Final = "vendor/design-tokens/tokens.css"
HTMX: Final = "vendor/htmx/htmx.min.js"

_COMMENT: Final = re.compile(r"/\*.*?\*/\s*", re.DOTALL)
_TOKEN: Final = re.compile(r"^ *(--[\w-]+):(.*);$", re.MULTILINE)
_USE: Final = re.compile(r"var\((--[\w-]+)")


@dataclass(frozen=True)
class Asset:
    """A file as it is sent: its address's last part, its bytes, the same compressed (RFC 1952)."""

    name: str
    mimetype: str
    body: bytes
    compressed: bytes


def style_sheet(static: Path) -> str:
    """The design tokens that are used, then ``css/*.css`` in the order of their names."""
    own = "\n".join(path.read_text("utf-8") for path in sorted((static / "css").glob("*.css")))
    own = _COMMENT.sub("", own)
    tokens = dict(_TOKEN.findall((static / TOKENS).read_text("utf-8")))
    used: dict[str, str] = {}
    waiting = _USE.findall(own)
    while waiting:
        name = waiting.pop()
        if name in tokens and name not in used:
            used[name] = tokens[name]
            waiting.extend(_USE.findall(tokens[name]))
    head = "".join(f"{name}:{value};" for name, value in sorted(used.items()))
    return f":root{{{head}}}\n{own}"


def script(static: Path) -> str:
    """htmx, then ``js/*.js`` in the order of their names, each in a scope of its own."""
    own = (path.read_text("utf-8") for path in sorted((static / "js").glob("*.js")))
    return "\n".join([(static / HTMX).read_text("utf-8"), *(f"(() => {{\n{text}}})();" for text in own)])


def make(stem: str, kind: str, text: str) -> Asset:
    """The asset of *text*; its name holds the first 80 bits of its SHA-256."""
    body = text.encode()
    mimetype = {"css": "text/css", "js": "text/javascript"}[kind]
    name = f"{stem}-{sha256(body).hexdigest()[:20]}.{kind}"
    return Asset(name, mimetype, body, gzip.compress(body, 9, mtime=0))


@public(bp, "/assets/<name>")
def file(name: str) -> ResponseReturnValue:
    """One of the two files, compressed where the browser takes that."""
    ours: dict[str, Asset] = current_app.extensions["rensho-assets"]
    asset, is_ours = ours.get(name), name in ours
    if not is_ours and _VERSION.fullmatch(name):  # of a node that runs another version: better than none
        asset = next(one for one in ours.values() if one.name.endswith(name.rpartition(".")[2]))
    if asset is None:
        raise NotFound
    compressed = bool(request.accept_encodings.quality("gzip"))
    response = Response(asset.compressed if compressed else asset.body, mimetype=asset.mimetype)
    if compressed:
        response.headers["Content-Encoding"] = "gzip"
    response.headers["Vary"] = "Accept-Encoding"
    response.headers["Cache-Control"] = "public, max-age=31536000, immutable" if is_ours else "no-store"
    return response


def init(app: Flask) -> None:
    """Put the files together and give templates ``style_address()`` and ``script_address()``."""
    static = Path(str(app.static_folder))
    style = make("rensho", "css", style_sheet(static))
    code = make("rensho", "js", script(static))
    app.extensions["rensho-assets"] = {one.name: one for one in (style, code)}
    app.register_blueprint(bp)
    app.jinja_env.globals.update(
        style_address=lambda: url_for("assets.file", name=style.name),
        script_address=lambda: url_for("assets.file", name=code.name),
    )
