"""The type of the works in a list that states none."""

import pytest

from portal.works.formats.spreadsheet import read_works_file


@pytest.mark.parametrize(
    ("heading", "kind"), [("Headline", "article"), ("記事タイトル", "article"), ("Title", "other")]
)
def test_headlines_are_articles_unless_they_have_a_type(heading, kind):
    result = read_works_file(f"{heading},Type\nFees rise,\nThe quay,Photo\n".encode())
    assert [row.kind for row in result.rows] == [kind, "photograph"]
