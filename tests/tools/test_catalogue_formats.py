"""The real catalogue reads the same in Japanese encodings. The command also checks workbooks, which are slow."""

import pytest

from tools.catalogue_formats import check_format


@pytest.mark.shared("catalogue")
@pytest.mark.parametrize("encoding", ["cp932", "euc_jp"])
def test_real_works_lists_import_identically_from_japanese_encodings(shared_data, encoding):
    result = check_format(shared_data / "catalogue", encoding)
    assert (result.lists, result.rows, len(result.works), result.failures) == (36, 2070, 2030, [])
