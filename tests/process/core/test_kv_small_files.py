"""A trickle of increasing keys does not leave one SST file, and one remote object, per KV snapshot."""

import shutil

import pytest

import cli
from harness import poll
from uploads import new_table, stored


@pytest.mark.parametrize("deletes", [False, pytest.param(True, marks=pytest.mark.full)])
def test_small_sst_files_are_compacted(make_server, tmp_path, deletes):
    remote = tmp_path / "remote"
    server = make_server({"kv.snapshot.interval": "20ms", "remote.data.dir": remote}).start()
    table = new_table(server, "--primary-key", "v", "--buckets", 1)
    rows = [{"k": k, "v": f"{k:03}"} for k in range(35)]

    def last_snapshot():
        return max((int(path.name[5:]) for path in remote.glob("kv/*/*/0/snap-*")), default=-1)

    for row in rows:
        before = last_snapshot()
        cli.write(server, "upsert", table, [row])
        if deletes:
            cli.write(server, "delete", table, [{"v": row["v"]}])
        poll(lambda before=before: last_snapshot() > before, "no snapshot is taken")
    poll(lambda: len(list(remote.glob("kv/*/*/0/shared/*"))) < 25, "the snapshots keep their small files")
    for from_snapshot in (False, True):
        server.kill()
        if from_snapshot:
            shutil.rmtree(next(server.directory.glob("data/fluss/*/kv-0")))
        assert stored(server.start(), table) == ([] if deletes else rows)
        assert "corrupt" not in server.text()
