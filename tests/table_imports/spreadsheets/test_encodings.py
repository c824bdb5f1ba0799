"""Encoding detection: a file is read correctly, or with a notice, or is rejected with the damaged line."""

import pytest

from portal.table_imports.spreadsheets.encodings import ENCODING_LABELS, decode_text
from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.table import ReadError, ReadOptions


def as_list(*titles):
    return "title,year\r\n" + "".join(f"{title},2020\r\n" for title in titles)


def get_codes(result):
    return [notice.code for notice in result.notices]


@pytest.mark.parametrize(
    ("encoding", "titles"),
    [
        ("cp1252", ["Nobody’s Orchard"]),
        ("cp1252", ["Orchard—The Return", "Kite†Moss"]),
        ("cp1252", ["Société Générale d’Images", "Théâtre Noël"]),
        ("cp1252", ["Müller & Söhne", "Große Straße"]),
        ("cp1252", ["Canción de otoño", "¿Quién llama?"]),
        ("cp1252", ["“Quiet” – A Study", "Acme™ Tales", "© Acme"]),
        ("mac_roman", ["Société Générale d’Images", "Théâtre Noël"]),
        ("mac_roman", ["Müller & Söhne", "Große Straße"]),
        ("cp932", ["風の坂道"]),
        ("cp932", ["髙橋㈱の記録①"]),
        ("cp932", ["ｶｾﾞﾉｻｶﾐﾁ", "ｼｮｳﾈﾝｼﾞﾀﾞｲ", "ｺﾞｰﾙﾃﾞﾝﾀｲﾑ"]),
        ("euc_jp", ["風の坂道"]),
        ("euc_jp", ["八つの鍵", "東京物語"]),  # 八 is also valid UTF-8.
        ("cp949", ["바람의 언덕", "마지막 여름"]),
        ("gb18030", ["风中的山路", "最后一个夏天"]),
        ("cp950", ["風中的山路", "最後一個夏天"]),
        ("iso2022_jp_ext", ["風の坂道", "ｶｾﾞ"]),
        ("utf-32", ["風の坂道"]),
        ("utf-16-le", ["一番星\u3000一丁目の長い長い夏休みと一人の少年の物語"] * 9),
        ("utf-16-be", ["一番星\u3000一丁目の長い長い夏休みと一人の少年の物語"] * 9),
    ],
)
def test_common_encoding_is_detected_without_notice(encoding, titles):
    decoded = decode_text(as_list(*titles).encode(encoding))
    assert (decoded.text, decoded.notices) == (as_list(*titles), ())


@pytest.mark.parametrize(
    ("encoding", "titles"),
    [
        ("cp1250", ["Łódź nocą", "Książę i żebrak"]),
        ("cp1251", ["Последнее лето", "Дорога на север"]),
        ("cp1254", ["Kış Güneşi", "Dağların Şarkısı"]),
        ("cp850", ["Müller & Söhne", "Société Générale", "Große Straße"]),
        ("euc_jis_2004", ["風の坂道①", "さいごの夏"]),
        ("cp949", ["さいごの夏", "ガラスのうさぎ"]),
        ("gb18030", ["ゴールのむこう", "風の坂道", "時間の図書館"]),
    ],
)
def test_an_uncommon_encoding_is_read_with_a_notice(encoding, titles):
    decoded = decode_text(as_list(*titles).encode(encoding))
    assert (decoded.text, get_codes(decoded)) == (as_list(*titles), ["uncertain-encoding"])


@pytest.mark.parametrize("encoding", ["cp1253", "koi8_r", "cp1255", "cp874"])
def test_other_scripts_are_never_misread_silently(encoding):
    titles = {
        "cp1253": ["Το τελευταίο καλοκαίρι", "Ο δρόμος προς τον βορρά", "Η θάλασσα και το φως της ημέρας"],
        "koi8_r": ["Последнее лето", "Дорога на север", "Море и свет нового дня"],
        "cp1255": ["הקיץ האחרון", "הדרך צפונה", "הים ואור היום"],
        "cp874": ["ฤดูร้อนสุดท้าย", "ถนนสู่ภาคเหนือ", "ทะเลและแสงของวัน"],
    }[encoding]
    assert get_codes(decode_text(as_list(*titles).encode(encoding))) == ["uncertain-encoding"]


def test_ambiguous_encoding_gets_notice_until_user_chooses():
    data = as_list("駅前").encode("euc_jp")
    (notice,) = open_table(data, max_rows=9).notices
    assert "but its encoding may be" in str(notice.message)
    table = open_table(data, ReadOptions("euc_jp"), max_rows=9)
    assert (table.grid.columns[0][1], table.notices) == ("駅前", ())


def test_encoding_is_detected_from_one_accent_after_many_ascii_rows():
    text = as_list(*["Plain"] * 50_000, "Café Crème")
    assert decode_text(text.encode("cp1252")).text == text


@pytest.mark.parametrize("encoding", ["utf-8", "cp932", "euc_jp"])
def test_a_damaged_file_is_not_read_in_another_encoding(encoding):
    data = (
        as_list("風の坂道をのぼって", "さいごの夏休み", "ガラスのうさぎ").encode(encoding) + b"\x8f,2020\r\n"
    )
    with pytest.raises(ReadError, match="Line 5 could not be read"):
        decode_text(data)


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
