"""Template filters for names in different scripts and for localized values."""

from datetime import UTC, date, datetime

import pytest

from portal.web.jinja import filters


@pytest.fixture
def use_language(app):
    """Return a function that starts an anonymous request with the given Accept-Language."""

    def push_context(tag):
        context = app.test_request_context("/verify", headers={"Accept-Language": tag})
        context.push()
        contexts.append(context)

    contexts = []
    yield push_context
    for context in reversed(contexts):
        context.pop()


@pytest.mark.variation
@pytest.mark.parametrize(
    ("tag", "names", "html"),
    [
        (
            "ja",
            {"en": "Takahashi Eizo Inc.", "ja": "髙橋映像株式会社"},
            (
                '<span class="name" lang="ja">髙橋映像株式会社</span> '
                '<small class="name-other" lang="en">Takahashi Eizo Inc.</small>'
            ),
        ),
        (
            "en",
            {"en": "Takahashi Eizo Inc.", "ja": "髙橋映像株式会社"},
            (
                '<span class="name" lang="en">Takahashi Eizo Inc.</span> '
                '<small class="name-other" lang="ja">髙橋映像株式会社</small>'
            ),
        ),
        ("en", {"en": "Sora", "ja": "Sora"}, '<span class="name" lang="en">Sora</span>'),
        ("ja", {"en": "Sora", "ja": "Sora"}, '<span class="name" lang="ja-Latn">Sora</span>'),
        ("ja", {"ko": "주식회사 가상"}, '<span class="name" lang="ko">주식회사 가상</span>'),
        (
            "en",
            {"ar": "شركة", "en": "Sharika"},
            (
                '<span class="name" lang="en">Sharika</span> '
                '<small class="name-other" lang="ar" dir="rtl">شركة</small>'
            ),
        ),
        ("en", {"en": "<b>A & B</b>"}, '<span class="name" lang="en">&lt;b&gt;A &amp; B&lt;/b&gt;</span>'),
        ("en", {}, ""),
        ("en", None, ""),
    ],
)
def test_company_name_is_rendered_in_both_scripts_with_language_tags(use_language, tag, names, html):
    use_language(tag)
    assert str(filters.format_company_name(names)) == html


@pytest.mark.variation
@pytest.mark.parametrize(
    ("name", "html"),
    [
        ("水城 彩", '<span class="person" lang="ja">水城 彩</span>'),
        ("Aya Mizuki", '<span class="person" lang="en">Aya Mizuki</span>'),
        ("MIZUKI Aya", '<span class="person" lang="en">MIZUKI Aya</span>'),
        ("Ọ\u0300ṣun", '<span class="person accented" lang="en">Ọ\u0300ṣun</span>'),
        ("Šťastný", '<span class="person accented" lang="en">Šťastný</span>'),
        ("홍길동", '<span class="person" lang="ko">홍길동</span>'),
        ("<i>", '<span class="person" lang="en">&lt;i&gt;</span>'),
        ("", ""),
        (None, ""),
    ],
)
def test_person_name_is_escaped_and_tagged_with_its_language(use_language, name, html):
    use_language("en")
    assert str(filters.format_person_name(name)) == html


@pytest.mark.variation
def test_country_and_category_are_localized_in_japanese(use_language):
    use_language("ja")
    assert [filters.format_country(code) for code in ("JP", "fr", "ZZ1")] == ["日本", "フランス", "ZZ1"]
    assert [filters.format_category(category) for category in ("publishing", "出版", "人形劇")] == [
        "出版",
        "出版",
        "人形劇",
    ]


@pytest.mark.variation
def test_country_and_category_are_localized_in_english(use_language):
    use_language("en")
    assert filters.format_country("JP") == "Japan"
    assert filters.format_category("出版") == "publishing"


@pytest.mark.variation
def test_time_element_has_machine_value_and_localized_text(use_language):
    use_language("ja")
    at = datetime(2026, 11, 26, 9, 30, tzinfo=UTC)
    assert str(filters.format_time_element(at)) == (
        '<time datetime="2026-11-26T09:30:00Z">2026年11月26日 18:30 <span class="zone">JST</span></time>'
    )
    assert str(filters.format_time_element(at, names_zone=False)) == (
        '<time datetime="2026-11-26T09:30:00Z">2026年11月26日 18:30</time>'
    )
    assert str(filters.format_deadline_element(at)) == (
        '<time datetime="2026-11-26T09:30:00Z">2026年11月26日（木）18:30 <span class="zone">JST</span></time>'
    )
    assert (
        str(filters.format_time_element(date(2026, 11, 26)))
        == '<time datetime="2026-11-26">2026年11月26日</time>'
    )
    assert (
        str(filters.format_time_element("2026-11-26", language="en"))
        == '<time datetime="2026-11-26">26 Nov 2026</time>'
    )
    assert "2026-10-01T03:04:05Z" in str(filters.format_time_element("2026-10-01T03:04:05Z"))
    assert str(filters.format_time_element(None)) == "—"


def test_person_salutation_has_honorific_in_japanese(use_language):
    use_language("ja")
    assert filters.format_person_salutation("水城 彩") == "水城 彩 様"


@pytest.mark.parametrize(
    ("tag", "name"),
    [
        ("en", "English"),
        ("ja", "日本語"),
        ("fr", "Français"),
        ("zh-Hant", "中文 (繁體)"),
        ("xx-yy-zz", "xx-yy-zz"),
    ],
)
def test_native_language_name_is_in_that_language(tag, name):
    assert filters.get_native_language_name(tag) == name


@pytest.mark.variation
@pytest.mark.parametrize(
    ("language", "tag", "name"),
    [("en", "ja", "Japanese"), ("ja", "en", "英語"), ("ja", "ja", "日本語"), ("en", "xx-yy-zz", "xx-yy-zz")],
)
def test_localized_language_name_is_in_user_language(use_language, language, tag, name):
    use_language(language)
    assert filters.get_localized_language_name(tag) == name
