"""Which spellings count as a hidden name or title, and which are only a coincidence."""

import pytest

from portal.signoffs.disclosure.matcher import Matcher
from tests.support.call_counts import count_calls

MATCHER = Matcher(
    names=[
        *(
            "Kazahaya Games Co., Ltd.",
            "株式会社風早ゲームス",
            "Sunrise Inc.",
            "Étoile & Fils SA",
            "A.I. Corp.",
        ),
        *("株式会社青葉", "アオバ株式会社", "주식회사 한빛소프트", "Content Co., Ltd.", "Ginga Inc."),
    ],
    titles=[
        *("Starfall Odyssey", "Home", "Company", "Good Faith", "Copyright Act", "Blue Sky", "Moonlighters"),
        *("星降る夜の旅", "人工知能", "雨", "Shared Story", "Red River", "Go!"),
    ],
    visible_names=["Sunrise Music Inc.", "Blue Sky Studios", "Ginga Co., Ltd."],
    visible_titles=["Shared Story", "Red River Returns", "Sunrise Avenue"],
)


@pytest.mark.parametrize(
    "text",
    [
        "The Member Kazahaya Games has observed this.",
        "KAZAHAYA GAMES CO., LTD.",
        "kazahaya games",
        "Ｋａｚａｈａｙａ　Ｇａｍｅｓ",
        "*Kaza*haya\n**Games**’s film",
        "Kaza\u00adhayaGames",
        "A Member^[Kazahaya Games] agrees.",
        "[A Member](https://kazahaya-games.example/news) agrees.",
        "会員である風早ゲームスは",
        "㈱風早ｹﾞｰﾑｽ",
        "会員のKazahaya Gamesは",
        "Sunrise has observed this.",
        "sunrise inc.",
        "Etoile and Fils",
        "青葉の作品",
        "アオバの作品",
        "한빛소프트는",
        "Ginga Inc. agrees.",
        "It resembles Starfall Odyssey.",
        "STARFALL: ODYSSEY",
        "It resembles “Home”.",
        "It resembles “home,” a film.",
        "It resembles *Home*.",
        'It resembles "Go!".',
        "『雨』に類似する",
        "星降る夜の旅に類似する",
    ],
)
def test_spelling_variants_of_hidden_terms_are_certain_mentions(text):
    assert [mention.is_certain for mention in MATCHER.find(text)] == [True]


@pytest.mark.parametrize(
    "text",
    [
        "before sunrise",
        "AI models",
        "Content is copied.",
        "横浜市青葉区",
        "We write in good faith.",
        "Good faith requires it.",
        "It resembles Moonlighters.",
        "人工知能の学習",
    ],
)
def test_hidden_terms_used_as_ordinary_words_are_uncertain_mentions(text):
    assert [mention.is_certain for mention in MATCHER.find(text)] == [False]


@pytest.mark.parametrize(
    "text",
    [
        "Sunrises and Kazahaya Gamesmanship",
        "アオバズク",
        "Sunrise Music has observed this.",
        "Blue Sky Studios agrees.",
        "Ginga agrees.",
        "Home users watch at home, *at home*.",
        "Example Labs (the “Company”) infringes the Copyright Act.",
        "雨の日",
        "“Shared Story”, “Red River Returns” and “Sunrise Avenue”",
    ],
)
def test_other_words_and_visible_terms_are_not_mentions(text):
    assert MATCHER.find(text) == []


@pytest.mark.parametrize(
    ("name", "text", "certainty"),
    [
        ("Stichting Beeldrecht Collectief", "Beeldrecht Collectief", [True]),
        ("vzw Persfoto", "Persfoto", [True]),
        ("UAB „Šviesos Namai“", "Sviesos Namai", [True]),
        ("Oy Kuvapaja Ab", "Kuvapaja", [True]),
        ("Kuvapaja ry", "Kuvapaja", [True]),
        ("Fotobanka Vltava, s.r.o.", "Fotobanka Vltava", [True]),
        ("Ateliér Morava, spol. s r. o.", "Ateliér Morava", [True]),
        ("Migawka Sp. z o.o. sp.k.", "Migawka", [True]),
        ("Lichtbildforum e. V.", "Lichtbildforum", [True]),
        ("Lichtbildforum e.V. (LBF)", "Lichtbildforum", [True]),
        ("Nordlys A/S", "Nordlys", [True]),
        ("Nordlys (UK) Ltd", "Nordlys", [True]),
        ("Fotodom j.t.d.", "Fotodom", [True]),
        ("The Shutter Guild", "a Shutter Guild survey", [True]),
        ("Bildhaus Müller GmbH", "Bildhaus Mueller", [True]),
        ("Światło Foto S.A.", "Swiatlo Foto", [True]),
        ("AB Norrsken Bild", "Norrsken Bild", [True]),
        ("AB Music Publishing", "music publishing", [False]),
        ("AB Music", "Music is copied.", [False]),
        ("The Times Ltd", "Times have changed.", [False]),
        ("Stichting Perspective", "from our perspective", [False]),
        ("Studio A SA", "Studio costs", []),
        ("Sabiá Records Ltda. - ME", "Sabiá Records", [True]),
        ("SABIA RECORDS LTDA ME", "Sabiá Records", [True]),
        ("SABIA RECORDS - ME", "Sabiá Records", [True]),
        ("Carcará Discos Eireli", "Carcará Discos", [True]),
        ("Zabumba & Cia. Ltda.", "Zabumba", [True]),
        ("Zabumba e Cia. Limitada", "Zabumba", [True]),
        ("Ipê Sonoro S/A em recuperação judicial", "Ipê Sonoro", [True]),
        ("Nordlys Ltd t/a Polar Sound", "Nordlys", [True]),
        ("Dune Sound FZ-LLC", "Dune Sound", [True]),
        ("Dune Sound PJSC", "Dune Sound", [True]),
        ("Music NSW", "Music is copied.", [False]),
        ("Dune Sound samvirkeforetak", "Dune Sound", [False]),
        ("The Blue Heron Picture Library", "Blue Heron objects.", [False]),
        ("Society of Engravers", "the Society of Potters", []),
        ("Hear Me", "Hear us.", []),
        ("The Limited Press", "The press", []),
    ],
)
def test_name_is_found_as_everyday_text_writes_it(name, text, certainty):
    assert [mention.is_certain for mention in Matcher([name]).find(text)] == certainty


def test_short_name_shared_with_visible_affiliate_is_not_a_mention():
    matcher = Matcher(["Nordlys (UK) Ltd"], visible_names=["Nordlys (Norge) AS"])
    assert not matcher.find("Nordlys agrees.")
    assert matcher.find("Nordlys UK agrees.")


def test_mention_in_title_field_needs_no_quotation_marks():
    assert [mention.is_certain for mention in MATCHER.find("home", is_title=True)] == [True]
    assert [mention.is_certain for mention in MATCHER.find("Home, episode 3", is_title=True)] == [False]


def test_mention_has_the_registered_spelling_and_a_short_passage():
    (mention,) = MATCHER.find({"id": "sunrise", "text": f"{'x ' * 200}*KAZAHAYA* games{' y' * 200}"})
    assert mention.term == "Kazahaya Games Co., Ltd."
    assert "x KAZAHAYA games y" in mention.passage
    assert len(mention.passage) < 200


@pytest.mark.variation
def test_longest_letter_is_searched_for_many_titles_with_linear_work():
    with count_calls() as calls:
        matcher = Matcher(titles=(f"The Voyage {n}" for n in range(10_000)))
        mentions = matcher.find(["The voyage of the model goes on. " * 150] * 24 + ["See The Voyage 9999."])
    assert [mention.term for mention in mentions] == ["The Voyage 9999"]
    assert calls.total < 1_000_000  # Trying each title at each "The voyage" would take 36 million.


@pytest.mark.parametrize(
    "ending", [" (2)", "（上）", " 12", ", Vol. 2", " 第2巻", "２", " 下巻", " 2 (Gull Comics)", " [Live]"]
)
def test_hidden_title_is_found_without_its_volume(ending):
    title, text = f"Iron Tide{ending}", "We found “Iron Tide”."
    assert [(m.term, m.is_certain) for m in Matcher(titles=[title]).find(text)] == [(title, True)]
    assert not Matcher(titles=[title], visible_titles=["Iron Tide (1)"]).find(text)


def test_visible_volume_does_not_reveal_a_hidden_title():
    for title in ("Iron Tide", "Iron Tide (2)"):
        assert Matcher(titles=[title], visible_titles=["Iron Tide (1)"]).find(f"We found “{title}”.")
