"""Upload images for the body of a letter, and send them to the browser."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import asdict

from flask import Response, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import images, service
from portal.drafting.text.document import BodyImage
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.installation import current_installation


@route(bp, "/drafts/<letter_id>/images", Permission.text_edit, methods=("POST",))
def upload_image(letter_id: str) -> ResponseReturnValue:
    """Store an image for the rich-text editor, which inserts it into the text."""
    db.read(service.get_letter, current_actor(), letter_id=letter_id)
    try:
        return {"image": asdict(store_uploaded_image())}
    except ValidationError as error:
        return {"error": error.problems[0].sentence.render(current_language())}, 422


def store_uploaded_image() -> BodyImage:
    """Store the request's file ``image``. Raises `ValidationError`."""
    if not (upload := request.files.get("image")):
        raise ValidationError([FieldError("image", msg("Choose a file."))])
    image, data = images.prepare_image(upload.read(images.MAX_IMAGE_BYTES + 1))
    save_images([data])
    return image


def save_images(prepared: Collection[bytes]) -> None:
    """Store prepared images in the installation's file store."""
    files = current_installation().files
    db.run(images.store_images, current_actor(), images=prepared, files=files)


def send_image(file: str) -> Response:
    """Respond with the body image that has the digest *file*. The caller must check access."""
    data = current_installation().files.get(file)
    return Response(data, mimetype="image/png" if data.startswith(b"\x89PNG") else "image/jpeg")
