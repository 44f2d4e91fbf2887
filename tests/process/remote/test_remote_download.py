"""`strom scan` downloads remote segments when the server does not read through, and asks the server if it cannot."""

import pytest

from cli import failure, scan, strom, write
from harness import poll
from s3_relay import RecordingRelay
from test_s3_tokens import sts  # noqa: F401 (registers the fixture)
from tiering import TIERING, local_bases, remote_files, wait_until_tiered

DOWNLOAD = {**TIERING, "log.segment.file-size": "1500b", "strom.remote.read-through": "false"}
ROWS = [{"k": k, "v": f"value {k}"} for k in range(200)]


def create(server, *arguments):
    strom(server, "table", "create", "t", "--column", "k INT", "--column", "v STRING",
          "--set", "table.log.tiered.local-segments=1", *arguments)  # fmt: skip


def fill(server):
    create(server)
    for first in range(0, len(ROWS), 20):
        write(server, "append", "t", ROWS[first : first + 20])
    wait_until_tiered(server.options["data.dir"])


def test_scan_downloads_from_s3_with_the_servers_token(make_server, minio):
    with RecordingRelay(minio) as relay:
        server = make_server(DOWNLOAD | relay.options()).start()
        fill(server)
        assert scan(server, "t") == ROWS
        assert relay.take_readers() == {"client", "server"}
        # The server has cached where the batch starts, so it now reads nothing.
        assert scan(server, "t", "--columns", "v") == [{"v": row["v"]} for row in ROWS]
        assert relay.take_readers() == {"client"}
        assert scan(server, "t", "--from", "35", "--where", "k < 50") == ROWS[35:50]
        assert scan(server, "t", "--from", "2000-01-01T00:00:00Z") == ROWS


def test_scan_without_a_token_falls_back_to_read_through(make_server, minio, sts):  # noqa: F811
    with RecordingRelay(minio) as relay:
        server = make_server(DOWNLOAD | relay.options() | sts.options).start()
        fill(server)
        assert scan(server, "t") == ROWS
        assert relay.take_readers() == {"server"}


def test_batch_larger_than_a_range(make_server, tmp_path):
    server = make_server(DOWNLOAD | {"remote.data.dir": tmp_path / "remote", "log.segment.file-size": "6mb"}).start()
    create(server, "--set", "table.log.arrow.compression.type=none")
    rows = [{"k": 0, "v": "small"}, {"k": 1, "v": "a" * 4_500_000}, {"k": 2, "v": "b" * 2_000_000}]
    for row in rows:
        write(server, "append", "t", [row])
    wait_until_tiered(server.options["data.dir"])
    assert scan(server, "t") == rows


@pytest.mark.parametrize("damage", ["body", "base offset", "truncated"])
def test_corrupt_segment_fails_the_scan(make_server, tmp_path, damage):
    server = make_server(DOWNLOAD | {"remote.data.dir": tmp_path / "remote"}).start()
    fill(server)
    path = remote_files(tmp_path / "remote", "log")[1]
    content = bytearray(path.read_bytes())
    if damage == "truncated":
        del content[-10:]
    else:
        content[{"body": 100, "base offset": 0}[damage]] ^= 1
    path.write_bytes(content)
    message = failure(server, "scan", "t", "--timeout", "5s")
    assert "failed to read bucket 0 of fluss.t at offset" in message
    assert "corrupt" in message


@pytest.mark.parametrize("read_through", ["true", "false"])
def test_zeros_in_one_buckets_indexes_fail_no_bucket(make_server, tmp_path, read_through):
    remote = tmp_path / "remote"
    server = make_server(DOWNLOAD | {"remote.data.dir": remote, "strom.remote.read-through": read_through}).start()
    create(server, "--buckets", "3", "--bucket-by", "k")
    for first in range(0, len(ROWS), 40):
        write(server, "append", "t", ROWS[first : first + 40])
    poll(lambda: local_bases(server.options["data.dir"])[0] > 0, "bucket 0 is not tiered")
    indexes = list(remote.glob("log/fluss/t-*/0/*/*index"))
    assert indexes
    for path in indexes:
        path.write_bytes(path.read_bytes() + bytes(4800))
    assert sorted(scan(server, "t", "--from", "2000-01-01T00:00:00Z"), key=lambda row: row["k"]) == ROWS
