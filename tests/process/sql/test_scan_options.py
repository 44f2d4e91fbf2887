"""The options of `strom scan` that strom-lake implements, on tables without a lake."""

import json
import os
import shutil
import subprocess

import pytest

import cli
import sql
from server import BINARY, Server


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Rows 0 to 11 in three buckets. Each four have a later commit time than the four before."""
    with Server(tmp_path_factory.mktemp("scan")) as server:
        server.start()
        sql.create(server, "t", ["id INT", "step INT"], "--bucket-by", "id", "--buckets", "3")
        for step in range(3):
            cli.write(server, "append", "t", [{"id": 4 * step + i, "step": step} for i in range(4)])
        yield server


def ids(server, *arguments):
    return [row["id"] for row in cli.scan(server, "t", *arguments)]


def test_metadata_columns_locate_each_row(site):
    rows = cli.scan(site, "t", "--metadata")
    assert list(rows[0]) == ["id", "step", "__bucket", "__offset", "__timestamp"]
    for bucket in range(3):
        located = [(row["__offset"], row["id"]) for row in rows if row["__bucket"] == bucket]
        assert located == list(enumerate(ids(site, "--bucket", bucket)))
    second = min(row["__timestamp"] for row in rows if row["step"] == 1)
    assert sorted(ids(site, "--from", second, "--metadata")) == list(range(4, 12))
    assert cli.scan(site, "t", "--columns", "__offset,id", "--where", "step = 0", "--limit", "1")[0].keys() == {"__offset", "id"}


def test_the_last_rows(site):
    assert sorted(ids(site, "--last", 4)) == [8, 9, 10, 11]
    assert [row["step"] for row in cli.scan(site, "t", "--last", 100)] == [0] * 4 + [1] * 4 + [2] * 4
    assert sorted(ids(site, "--last", 4, "--where", "step < 2")) == [4, 5, 6, 7]
    per_bucket = [row for bucket in range(3) for row in ids(site, "--bucket", bucket)[-2:]]
    assert sorted(ids(site, "--from", "-2")) == sorted(per_bucket)
    assert "has buckets 0 to 2, found 3" in cli.failure(site, "scan", "t", "--last", 1, "--bucket", 3)
    assert "has no column 'nope'" in cli.failure(site, "scan", "t", "--last", 1, "--columns", "nope")


@pytest.mark.parametrize("command", [["scan", "t"], ["sql", "FROM t"]])
def test_parquet_output(site, tmp_path, command):
    with open(tmp_path / "t.parquet", "wb") as file:
        subprocess.run([BINARY, *command, "--output", "parquet", "--server", f"localhost:{site.port}"], stdout=file, check=True)
    assert sql.values(site, f"FROM '{file.name}' ORDER BY id") == [(i, i // 4) for i in range(12)]


def test_following_from_the_current_rows(site):
    sql.create(site, "keyed", ["day STRING", "id INT", "n INT"], "--primary-key", "day,id", "--partition-by", "day")
    cli.write(site, "upsert", "keyed", [{"day": "a", "id": 1, "n": n} for n in range(3)])
    assert cli.scan(site, "keyed", "--columns", "n,__bucket,__offset") == [{"n": 2, "__bucket": 0, "__offset": None}]
    assert "add --changelog" in cli.failure(site, "scan", "keyed", "--last", 1)
    with sql.Follower(site, "keyed", "--changelog", "--from", "snapshot", "--columns", "n") as follower:
        assert follower.take(1) == [{"_change_type": "insert", "n": 2}]
        cli.write(site, "upsert", "keyed", [{"day": "a", "id": 1, "n": 3}])
        assert follower.take(2) == [{"_change_type": "update_before", "n": 2}, {"_change_type": "update_after", "n": 3}]
        cli.write(site, "upsert", "keyed", [{"day": "new", "id": 1, "n": 4}])
        assert follower.take(1) == [{"_change_type": "insert", "n": 4}]


def test_a_plain_scan_does_not_need_strom_lake(site, tmp_path):
    alone = shutil.copy(BINARY, tmp_path)

    def scan(*arguments):
        return subprocess.run([alone, "scan", "t", "--output", "json", *arguments, "--server", f"localhost:{site.port}"],
                              capture_output=True, text=True, env={**os.environ, "PATH": ""}, check=False)

    assert sorted(json.loads(line)["id"] for line in scan().stdout.splitlines()) == list(range(12))
    assert "needs the executable strom-lake" in scan("--metadata").stderr
