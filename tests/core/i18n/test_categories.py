"""Localized labels of member categories."""

import pytest

from portal.core.i18n.categories import _KNOWN_CATEGORIES, get_category_label


@pytest.mark.parametrize(
    ("typed", "english", "japanese"),
    [
        ("publishing", "publishing", "出版"),
        ("Publishing", "publishing", "出版"),
        ("ＰＵＢＬＩＳＨＩＮＧ", "publishing", "出版"),
        (" publishing ", "publishing", "出版"),
        ("出版", "publishing", "出版"),
        ("アニメ", "animation", "アニメーション"),
        ("ｱﾆﾒ", "animation", "アニメーション"),
        ("Video  Games", "games", "ゲーム"),
        ("放送", "broadcast", "放送"),
        ("団体", "association", "団体"),
        ("puppetry", "puppetry", "puppetry"),
        ("人形劇", "人形劇", "人形劇"),
        ("100 % fiction", "100 % fiction", "100 % fiction"),
        ("%(name)s", "%(name)s", "%(name)s"),
    ],
)
def test_category_spelling_maps_to_localized_label(typed: str, english: str, japanese: str) -> None:
    assert get_category_label(typed).render("en") == english
    assert get_category_label(typed).render("ja") == japanese


def test_category_aliases_are_unique_and_japanese_labels_map_back() -> None:
    words = [word for label, aliases in _KNOWN_CATEGORIES for word in (label.msgid, *aliases)]
    assert len(words) == len(set(words))
    for label, _ in _KNOWN_CATEGORIES:
        assert get_category_label(label.render("ja")).msgid == label.msgid, label
