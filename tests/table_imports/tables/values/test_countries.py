"""Countries and regions by name."""

import pytest

from portal.table_imports.tables.values.countries import find_country, find_successors, get_country_codes
from portal.table_imports.tables.values.regions import find_region

NAMES = {
    "JP": "Japan|日本|ｊｐ|JPN|Japon",
    "DE": "Deutschland|East Germany|西ドイツ",
    "KR": "Korea (the Republic of)|대한민국",
    "KP": "Korea, Democratic People's Republic of",
    "CI": "Cote d'Ivoire|Ivory Coast",
    "KN": "Saint Kitts and Nevis",
    "NA": "NA|Namibia",
    "NO": "NO",
    None: "N/A|n.a.|No|-|Atlantis|Soviet Union|Europe",
}


@pytest.mark.parametrize(("code", "names"), NAMES.items(), ids=map(str, NAMES))
def test_country_is_found_by_code_or_name_in_any_language(code, names):
    assert {name: find_country(name) for name in names.split("|")} == dict.fromkeys(names.split("|"), code)


def test_a_divided_country_gives_its_successors():
    assert find_successors("旧チェコスロバキア") == {"CZ", "SK"}


def test_every_country_is_on_exactly_one_continent():
    codes = [
        code for name in ("Africa", "Americas", "アジア", "欧州", "Oceania") for code in find_region(name)
    ]
    assert sorted(codes) == sorted(get_country_codes() - {"AQ"})
    assert len(find_region("European Union")) == 27
    assert find_region("EU") < find_region("EEA") < get_country_codes()
