"""Every page in Japanese: the tests of ``test_every_page.py``, in a process of their own."""

from tests.browser.every_page import EveryPage


class TestEveryPageInJapanese(EveryPage):
    language = "ja"
