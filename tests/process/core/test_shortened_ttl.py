"""An ALTER that shortens a log's TTL hides the expired rows, and keeps them for an undo until its deadline."""

import json

import pytest

import cli
import sql
import tiering
from dropping import replacements
from harness import expect, find, poll
from replacing import create, notice_of, remedy, rows, write

RETENTION = {"log.retention.check-interval": "50ms", "log.retention.roll-active-segment.enabled": "true"}
SHORTEN = "ALTER TABLE t SET ('table.log.ttl' = '1ms')"


def ttl_of(server):
    return json.loads(cli.strom(server, "table", "info", "t", "--output", "json"))["properties"].get("table.log.ttl")


def count(server):
    return sql.values(server, "SELECT count(*) FROM t")[0][0]


def await_empty(server):
    poll(lambda: count(server) == 0, "readers do not follow the TTL")
    assert rows(server) == cli.scan(server, "t") == cli.scan(server, "t", "--from", "2001-01-01T00:00:00Z") == []


def await_retention(server):
    """Returns once a retention check has deleted the rows of another table."""
    write(server, "CREATE OR REPLACE TABLE clock (k INT) WITH ('table.log.ttl' = '1ms'); INSERT INTO clock VALUES (1)")
    poll(lambda: sql.values(server, "SELECT count(*) FROM clock") == [(0,)], "retention does not run")


def has_text(*directories):
    return any(b"expiring-text" in path.read_bytes() for directory in directories for path in directory.glob("**/*.log"))


def await_deletion(*directories):
    def is_gone():
        try:
            return not has_text(*directories)
        except FileNotFoundError:
            return False

    poll(is_gone, "the rows stay")


@pytest.mark.parametrize(("kind", "old"), [("log", None), ("partitioned", "0ms")])
def test_the_printed_undo_returns_the_rows_and_the_option(make_server, kind, old):
    server = make_server(RETENTION).start()
    create(server, kind, options={"table.log.ttl": old} if old else {})
    before, option = sorted(cli.scan(server, "t", "--metadata"), key=json.dumps), ttl_of(server)
    notice = notice_of(server, SHORTEN)
    expect(notice, r"shortened the TTL to 1 ?ms, which 20 rows have exceeded; .* can undo this for 1 ?d.*`strom table purge")
    await_empty(server)
    server.kill()
    await_retention(server.start())
    await_empty(server)
    for _ in range(2):
        cli.strom(server, *remedy(notice))
        await_retention(server)
        assert (sorted(cli.scan(server, "t", "--metadata"), key=json.dumps), ttl_of(server)) == (before, option)
        notice = cli.run(server, "table", "undo", "t").stderr
        await_retention(server)
        await_empty(server)


def test_a_longer_ttl_corrects_the_mistake_for_good(make_server):
    server = make_server(RETENTION).start()
    create(server, "log")
    old = rows(server)
    write(server, SHORTEN)
    await_empty(server)
    assert not notice_of(server, "ALTER TABLE t SET ('table.log.ttl' = '180d')")
    cli.strom(server, "table", "purge", "t")
    await_retention(server)
    assert rows(server) == old


@pytest.mark.parametrize("ending", ["purge", "deadline"])
def test_the_rows_leave_every_tier_with_their_record(make_server, tmp_path, ending):
    options = RETENTION | tiering.TIERING | {"remote.data.dir": tmp_path / "remote"}
    server = make_server(options | ({"strom.drop.keep-time": "1s"} if ending == "deadline" else {})).start()
    create(server, "log", 0, {"bucket.num": 1, "table.log.arrow.compression.type": "none"} | tiering.ONE_LOCAL)
    write(server, 12 * "INSERT INTO t SELECT range, 'expiring-text', 0 FROM range(100);")
    poll(lambda: has_text(tmp_path / "remote") and not find(server.directory / "data", f"**/{20 * '0'}.log"), "no upload")
    notice = notice_of(server, SHORTEN)
    await_empty(server)
    if ending == "purge":
        await_retention(server)
        cli.strom(server, *remedy(notice))
        assert len(rows(server)) == 1200
        cli.strom(server, *remedy(notice_of(server, SHORTEN), 2))
    await_deletion(tmp_path / "remote", server.directory / "data")
    assert replacements(server, "t") == []


def test_the_old_ttl_still_deletes_rows(make_server):
    server = make_server(RETENTION).start()
    create(server, "log", 0, {"table.log.ttl": "1s", "table.log.arrow.compression.type": "none"})
    write(server, f"{SHORTEN}; INSERT INTO t VALUES (1, 'expiring-text', 0)")
    await_deletion(server.directory / "data")
    assert len(replacements(server, "t")) == 1


def test_the_hold_ends_although_its_record_went_while_the_table_was_dropped(make_server):
    server = make_server(RETENTION | {"strom.drop.keep-time": "3s"}).start()
    create(server, "log", 0, {"table.log.arrow.compression.type": "none"})
    write(server, f"INSERT INTO t VALUES (1, 'expiring-text', 0); {SHORTEN}")
    server.stop()
    server.with_options({"strom.drop.keep-time": "1d"}).start()
    write(server, "DROP TABLE t")
    server.wait_for(lambda: "delete kept rows done" in server.text().rsplit("drop table done", 1)[-1], "keeps the record")
    cli.strom(server, "table", "undrop", "t")
    await_deletion(server.directory / "data")


def test_a_change_that_loses_no_row_leaves_no_record(server):
    create(server, "keyed")
    assert not notice_of(server, SHORTEN)
    assert replacements(server, "t") == []
    expect(cli.failure(server, "table", "alter", "t", "--set", "table.log.ttl=-1"), "0ms keeps all rows")
