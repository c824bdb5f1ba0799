"""Find the images in a page's letter."""

from tests.support.html_checks import page


def list_image_urls(response):
    return [
        image.get("src") for image in page(response.text).iter("img") if image.get("class") == "letter-image"
    ]
