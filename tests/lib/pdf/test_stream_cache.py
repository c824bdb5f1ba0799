"""Streams that several PDFs share are compressed once."""

import zlib

from portal.lib.pdf.stream_cache import compress_stream, share_streams


def test_streams_are_shared_only_within_the_block():
    with share_streams():
        first = compress_stream(b"first page")
        assert compress_stream(b"second page") == zlib.compress(b"second page")
        assert compress_stream(b"first page") is first
    assert compress_stream(b"first page") == first
    assert compress_stream(b"first page") is not first
