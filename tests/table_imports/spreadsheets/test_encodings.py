"""Encoding detection: a file is Unicode, or its encoding is shown, or it is rejected with a line."""

import pytest

from portal.lib.encodings import ENCODING_LABELS
from portal.table_imports.spreadsheets.encodings import decode_text
from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.table import ReadError, ReadOptions


def as_list(*titles):
    return "title,year\r\n" + "".join(f"{title},2020\r\n" for title in titles)


def get_codes(result):
    return [notice.code for notice in result.notices]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("title", ["Plain", "風の坂道", "上の上上"])
def test_unicode_is_read_without_notice(encoding, title):
    decoded = decode_text(as_list(title).encode(encoding))
    assert (decoded.text, decoded.notices) == (as_list(title), ())
    assert decode_text(as_list(title).encode(encoding), decoded.encoding).text == decoded.text


@pytest.mark.parametrize(
    ("uses_japanese", "encoding", "titles"),
    [
        (True, "cp932", ["火花"]),
        (True, "cp932", ["髙橋㈱の記録①"]),
        (True, "cp932", ["Kite×Moss"]),
        (True, "euc_jp", ["駅前"]),
        (True, "iso2022_jp", ["風の坂道"]),
        (True, "cp1252", ["Nobody’s Orchard"]),
        (False, "cp932", ["風の坂道"]),
        (False, "cp1252", ["Société Générale d’Images", "Théâtre Noël"]),
        (False, "mac_roman", ["Société Générale d’Images", "Théâtre Noël"]),
        (False, "cp949", ["바람의 언덕", "마지막 여름"]),
        (False, "gb18030", ["风中的山路", "最后一个夏天"]),
        (False, "cp950", ["風中的山路", "最後一個夏天"]),
        (False, "cp1250", ["Łódź nocą", "Książę i żebrak"]),
        (False, "cp1251", ["Последнее лето", "Дорога на север"]),
        (False, "cp1253", ["Το τελευταίο καλοκαίρι", "Ο δρόμος προς τον βορρά"]),
        (False, "cp1254", ["Kış Güneşi", "Dağların Şarkısı"]),
    ],
)
def test_other_encoding_is_read_and_named_as_in_the_menu(uses_japanese, encoding, titles):
    decoded = decode_text(as_list(*titles).encode(encoding), uses_japanese=uses_japanese)
    assert (decoded.text, get_codes(decoded)) == (as_list(*titles), ["uncertain-encoding"])
    assert ENCODING_LABELS[decoded.encoding] in str(decoded.notices[0].message)


def test_misread_file_has_notice_until_user_chooses_encoding():
    data = as_list("Gęsia Skórka").encode("cp1250")
    (notice,) = open_table(data, max_rows=9, uses_japanese=True).notices
    assert "Windows-1252. If “Gêsia Skórka” looks wrong" in str(notice.message)
    table = open_table(data, ReadOptions("cp1250"), max_rows=9)
    assert (table.grid.columns[0][1], table.notices) == ("Gęsia Skórka", ())


@pytest.mark.parametrize(("encoding", "title"), [("cp1252", "Café Crème"), ("cp932", "風の坂道")])
def test_encoding_is_detected_after_many_ascii_rows(encoding, title):
    text = as_list(*["Plain"] * 50_000, title)
    assert decode_text(text.encode(encoding), uses_japanese=True).text.endswith(f"{title},2020\r\n")


def test_padded_file_is_read():
    table = open_table(as_list("風の坂道").encode("cp932") + bytes(50), max_rows=9)
    assert table.grid.columns[0][1] == "風の坂道"


def test_file_that_fits_no_encoding_is_rejected_with_line():
    data = (
        as_list("風の坂道をのぼって", "さいごの夏休み", "ガラスのうさぎ").encode("cp932") + b"\x8f,2020\r\n"
    )
    with pytest.raises(ReadError, match="Line 5 could not be read"):
        decode_text(data, uses_japanese=True)


@pytest.mark.parametrize("title", ["CafÃ© Society", "Nobodyâ€™s Orchard", "?????", "Caf\ufffd", "縺輔＞縺斐"])
def test_text_that_was_garbled_earlier_gets_a_notice(title):
    table = open_table(as_list("Plain", title).encode(), max_rows=9)
    assert get_codes(table) == ["garbled-text"]
    assert "Line 3" in str(table.notices[0].message)


def test_real_titles_do_not_look_garbled():
    assert open_table(as_list("SÃO PAULO", "Who???", "縺れた糸").encode(), max_rows=9).notices == ()


@pytest.mark.parametrize("encoding", ENCODING_LABELS)
def test_every_listed_encoding_can_be_chosen(encoding):
    assert decode_text("title".encode(encoding), encoding).text == "title"
