"""Images for letterheads and signatures."""

import io

from PIL import Image


def make_png(colour):
    out = io.BytesIO()
    Image.new("RGB", (90, 30), colour).save(out, "PNG")
    return out.getvalue()
