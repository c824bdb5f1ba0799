"""Check every page in a real browser, as each kind of user, in light and dark mode and at several sizes.

Each language has its own file, so that two processes share the work: this is English, and
``test_every_page_in_japanese.py`` is Japanese. `tests.browser.walk` crawls the portal once in each of its two
states, and the tests examine the results. New pages are found automatically. A page that the crawl cannot
reach fails the first test.
"""

from tests.browser.every_page import EveryPage


class TestEveryPageInEnglish(EveryPage):
    language = "en"
