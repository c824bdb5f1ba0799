"""The sample of pages whose rendering is checked."""

SAMPLE = (
    ("anonymous", "/"),
    ("anonymous", "/verify"),
    ("anonymous", "/sign-in"),
    ("sakura", "/"),
    ("sakura", "/rounds/*"),
    ("shota", "/campaigns/*"),
    ("sakura", "/members"),
    ("shota", "/"),
    ("shota", "/campaigns/*/works"),
    ("shota", "/rounds/*/sign"),
)
