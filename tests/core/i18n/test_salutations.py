"""Names in addresses and salutations: one honorific, unchanged word order, and language tags by script."""

import pytest

from portal.core.i18n.salutations import (
    COMPANY_HONORIFIC,
    PERSON_HONORIFIC,
    add_honorific,
    build_addressee_block,
    build_salutation,
    detect_name_language,
    is_right_to_left,
    join_names,
    order_names_for_language,
    strip_honorific,
)

REGISTERED = [
    "株式会社髙橋映像",
    "水城音楽出版株式会社",
    "合同会社空想工房",
    "有限会社㋐プロ",
    "一般社団法人架空コンテンツ協会",
    "公益財団法人虚構文化財団",
    "Takahashi Eizo Co., Ltd.",
    "Mizuki Music Publishing K.K.",
    "Kabushiki Kaisha Ginga Doga",
    "Fable Systems, Inc.",
    "Société Fictive S.A.R.L.",
    "주식회사 가상만화",
]


@pytest.mark.parametrize("name", REGISTERED)
def test_company_name_keeps_legal_form_in_registered_position(name: str) -> None:
    assert add_honorific(name, "en", COMPANY_HONORIFIC) == name
    assert add_honorific(name, "ja", COMPANY_HONORIFIC) == f"{name} 御中"
    assert [text for _, text in order_names_for_language({"ja": name, "en": name}, "ja")] == [name]
    assert build_addressee_block(name, "", "", "en") == [name]


@pytest.mark.parametrize(
    ("name", "language", "title", "addressed"),
    [
        ("水城 彩", "ja", PERSON_HONORIFIC, "水城 彩 様"),  # family name first stays first
        ("Aya Mizuki", "ja", PERSON_HONORIFIC, "Aya Mizuki 様"),  # as she writes it
        ("MIZUKI Aya", "en", PERSON_HONORIFIC, "MIZUKI Aya"),
        ("水城 彩", "en", PERSON_HONORIFIC, "水城 彩"),
        ("水城 彩様", "ja", PERSON_HONORIFIC, "水城 彩様"),  # typed with its title
        ("代表取締役社長 水城 彩 殿", "ja", PERSON_HONORIFIC, "代表取締役社長 水城 彩 殿"),
        ("架空 太郎 先生", "ja", PERSON_HONORIFIC, "架空 太郎 先生"),
        ("法務部御中", "ja", COMPANY_HONORIFIC, "法務部御中"),
        (" 法務部 ", "ja", COMPANY_HONORIFIC, "法務部 御中"),
        ("会員各位", "ja", COMPANY_HONORIFIC, "会員各位"),
        ("", "ja", PERSON_HONORIFIC, ""),
        ("水城 彩", "ja-JP", PERSON_HONORIFIC, "水城 彩 様"),
        ("水城 彩", "jam", PERSON_HONORIFIC, "水城 彩"),
    ],
)
def test_honorific_is_added_once_and_only_in_japanese(
    name: str, language: str, title: str, addressed: str
) -> None:
    assert add_honorific(name, language, title) == addressed


@pytest.mark.parametrize(
    ("company", "office", "person", "language", "lines"),
    [
        ("株式会社虚構", "", "", "ja", ["株式会社虚構 御中"]),
        ("株式会社虚構", "法務部", "", "ja", ["株式会社虚構", "法務部 御中"]),
        ("株式会社虚構", "法務部", "水城 彩", "ja", ["株式会社虚構", "法務部", "水城 彩 様"]),
        ("株式会社虚構", "", "水城 彩 様", "ja", ["株式会社虚構", "水城 彩 様"]),
        ("Fable Systems Inc.", "Legal", "Ann Reader", "en", ["Fable Systems Inc.", "Legal", "Ann Reader"]),
        ("Fable Systems Inc.", "", "", "ja", ["Fable Systems Inc. 御中"]),
        ("Fable Systems Inc.", "Legal", "", "fr", ["Fable Systems Inc.", "Legal"]),
    ],
)
def test_addressee_block_has_honorific_only_on_last_line(
    company: str, office: str, person: str, language: str, lines: list[str]
) -> None:
    assert build_addressee_block(company, office, person, language) == lines


@pytest.mark.parametrize(
    ("company", "person", "english", "japanese"),
    [
        ("Mizuki K.K.", "水城 彩", "To Mizuki K.K.\nDear 水城 彩,", "Mizuki K.K.\n水城 彩 様"),
        ("Mizuki K.K.", "", "To Mizuki K.K.", "Mizuki K.K. 御中"),
        ("", "Aya Mizuki", "Dear Aya Mizuki,", "Aya Mizuki 様"),
        ("", "水城 彩様", "Dear 水城 彩,", "水城 彩 様"),
        ("港湾大臣 水城 彩 殿", "", "Dear 港湾大臣 水城 彩,", "港湾大臣 水城 彩 様"),
        ("株式会社水城御中", "", "To 株式会社水城", "株式会社水城 御中"),
    ],
)
def test_salutation_is_built_in_english_and_japanese(
    company: str, person: str, english: str, japanese: str
) -> None:
    salutation = build_salutation(company, person)
    assert salutation is not None
    assert salutation.render("en") == english
    assert salutation.render("ja") == japanese


def test_no_salutation_without_company_or_person() -> None:
    assert build_salutation("", "") is None


@pytest.mark.parametrize(("name", "expected"), [("水城 彩 様", "水城 彩"), ("様", "様"), ("先生", "先生")])
def test_honorific_is_stripped_unless_it_is_whole_name(name: str, expected: str) -> None:
    assert strip_honorific(name) == expected


@pytest.mark.parametrize(
    ("name", "given", "tag"),
    [
        ("株式会社髙橋映像", "ja", "ja"),
        ("株式会社髙橋映像", "en", "ja"),
        ("株式会社髙橋映像", "", "ja"),
        ("Takahashi Eizo Inc.", "en", "en"),
        ("Takahashi Eizo Inc.", "ja", "ja-Latn"),
        ("ＴＡＫＡＨＡＳＨＩ", "en", "en"),
        ("虚构影业有限公司", "zh", "zh"),
        ("虚構影業股份有限公司", "zh-Hant", "zh-Hant"),
        ("㈱ソラ", "en", "ja"),
        ("주식회사 가상만화", "ko", "ko"),
        ("주식회사 가상만화", "en", "ko"),
        ("شركة خيالية", "ar", "ar"),
        ("شركة خيالية", "en", "ar"),
        ("חברה בדיונית", "", "he"),
        ("ООО Вымысел", "ru", "ru"),
        ("ТОВ Вигадка", "uk", "uk"),
        ("Société Fictive", "fr", "fr"),
        ("3776", "ja", "ja"),
        ("A-1 アニメ", "en", "ja"),
    ],
)
def test_name_language_is_detected_from_script(name: str, given: str, tag: str) -> None:
    assert detect_name_language(name, given) == tag


@pytest.mark.parametrize(
    ("tag", "expected"), [("ar", True), ("he-IL", True), ("ar-Latn", False), ("ja", False)]
)
def test_text_direction_is_derived_from_language_tag(tag: str, expected: bool) -> None:
    assert is_right_to_left(tag) is expected


@pytest.mark.parametrize(
    ("names", "language", "expected"),
    [
        ({"en": "Sora Inc.", "ja": "株式会社空"}, "ja", [("ja", "株式会社空"), ("en", "Sora Inc.")]),
        ({"ja": "株式会社空", "en": "Sora Inc."}, "en", [("en", "Sora Inc."), ("ja", "株式会社空")]),
        ({"ja": "株式会社空", "en": "Sora Inc."}, "ar", [("en", "Sora Inc."), ("ja", "株式会社空")]),
        ({"ja": "株式会社空"}, "en", [("ja", "株式会社空")]),
        ({"ja": "SORA", "en": "SORA"}, "ja", [("ja-Latn", "SORA")]),
        ({"zh": "甲", "en": "Jia"}, "zh-Hant", [("zh", "甲"), ("en", "Jia")]),
        ({}, "en", []),
    ],
)
def test_distinct_names_are_listed_with_user_language_first(
    names: dict[str, str], language: str, expected: list[tuple[str, str]]
) -> None:
    assert list(order_names_for_language(names, language)) == expected


@pytest.mark.parametrize(
    ("names", "language", "expected"),
    [
        (["A Inc.", "B K.K."], "en", "A Inc. and B K.K."),
        (["A Inc.", "B K.K.", "C GmbH"], "en", "A Inc., B K.K. and C GmbH"),
        (["A Co., Ltd.", "B K.K.", "C"], "en", "A Co., Ltd.; B K.K. and C"),
        (["A Inc.", "B K.K.", "C GmbH"], "fr", "A Inc., B K.K. et C GmbH"),
        (["A"], "en", "A"),
        ([], "en", ""),
        (["株式会社甲", "乙株式会社"], "ja", "株式会社甲、乙株式会社"),
    ],
)
def test_names_are_joined_with_locale_separators(names: list[str], language: str, expected: str) -> None:
    assert join_names(names, language) == expected
