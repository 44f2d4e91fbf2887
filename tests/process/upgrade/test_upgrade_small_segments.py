"""The small remote segments of a release without merges are merged, and that release reads the result."""

import pytest

from cli import scan
from released import format3_binary
from restoring import rows, storage, wait_until_green
from server import BINARY
from small_segments import ROUNDS, create, trickle, wait_for_fewer
from tiering import remote_files


@pytest.mark.full
def test_versions_take_turns_on_one_remote_log(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ROUNDS})
    server.binary = format3_binary()
    create(server.start(), "t")
    trickle(server, 0, 36)
    assert len(remote_files(tmp_path / "remote", "log")) == 36
    for end, binary in enumerate([BINARY, format3_binary(), BINARY], 37):
        server.stop()
        server.binary = binary
        trickle(server.start(), end - 1, end)
        wait_for_fewer(server, lambda: remote_files(tmp_path / "remote", "log"), 20)
        assert scan(server, "t") == rows(0, end)
        wait_until_green(server)
