"""Every page in Japanese: the tests of ``test_every_page.py``, in a process of their own."""

from tests.support.browser.every_page import EveryPage, pytestmark

__all__ = ["pytestmark"]


class TestEveryPageInJapanese(EveryPage):
    language = "ja"
