"""Pipelines that the release bb38b5ef ran against live databases behave as before an upgrade, until `alter` opts in."""

import json

import pytest

from cli import failure, strom
from cluster import Cluster
from harness import poll
from ingest_fixtures import INGEST_OPTIONS
from mirrored import new_mirror, new_source
from released import format3_binary
from server import BINARY

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def released(mirror, command, *arguments, run=strom):
    return run(mirror.target, "ingest", command, mirror.name, *arguments, "--output", "json", binary=format3_binary())


def stopped(mirror):
    mirror.failure("sync")
    return {name for name, table in mirror.tables().items() if table["state"] == "stopped"}


@pytest.fixture(params=["postgres", "mariadb"])
def mirror(request, make_server, tmp_path):
    """The release has stopped the table `broken`, and was killed. Each table has changed since."""
    server = make_server(INGEST_OPTIONS)
    server.binary = format3_binary()
    with new_source(request.param, tmp_path) as source:
        made = new_mirror(server.start(), source.start())
        for name in ("broken", "truncated", "defaulted", "rewritten", "parent"):
            made.add_table(name, more="dropped int")
            made.execute(f"ALTER TABLE {name} DROP dropped")
        made.add_table("child", more="FOREIGN KEY (v) REFERENCES parent (id) ON DELETE CASCADE")
        partitioned = "CREATE TABLE parts (id int PRIMARY KEY, v int, mood {}) PARTITION BY RANGE (id)"
        if made.is_postgres:
            made.execute(
                "CREATE TYPE mood AS ENUM ('sad')", partitioned.format("mood"), "CREATE TABLE p PARTITION OF parts DEFAULT"
            )
        else:
            made.execute(partitioned.format("enum('sad')") + " (PARTITION p VALUES LESS THAN MAXVALUE)")
            made.arguments = source.arguments(f"{made.name}?cascades=ignore")
        made.execute("INSERT INTO parts VALUES (1, 1, 'sad')")
        released(made, "create", *made.arguments, "--buckets", 1)
        released(made, "sync")
        made.execute("TRUNCATE TABLE broken")
        released(made, "sync", run=failure)
        server.kill()
        made.execute(*(f"UPDATE {name} SET v = 2 WHERE id = 1" for name in made.source_tables()))
        server.binary = BINARY
        server.start()
        yield made
        print(server.tail(40))


def test_an_upgrade_starts_no_pass_and_repairs_nothing(mirror):
    assert stopped(mirror) == {"broken"}
    mirror.assert_equal(without=["broken"], sync=False)
    for name, table in mirror.tables().items():
        assert not any(table[member] for member in ("unverified", "pass", "last_pass")), table
        assert mirror.changelog_length(name) == {"broken": 10, "parts": 3}.get(name, 12)

    rewrite = "VACUUM FULL rewritten" if mirror.is_postgres else "ALTER IGNORE TABLE rewritten FORCE"
    mirror.execute("TRUNCATE TABLE truncated", "ALTER TABLE defaulted ADD c int DEFAULT 7", rewrite)
    mirror.execute("DELETE FROM parent WHERE id = 9")
    assert stopped(mirror) == {"broken", "truncated", "defaulted"}
    assert [mirror.changelog_length(name) for name in ("truncated", "defaulted", "rewritten")] == [12, 12, 12]
    assert len(mirror.rows("child")) == (9 if mirror.is_postgres else 10)
    assert len(json.loads(released(mirror, "status"))["tables"]) == 7
    released(mirror, "resync")
    released(mirror, "sync")
    mirror.assert_equal()
    assert mirror.changelog_length("rewritten") == 12


def test_alter_opts_in_and_leaves_stopped_tables_stopped(mirror):
    mirror.run("alter", "--repair", "auto", "--on-truncate", "delete")
    assert stopped(mirror) == {"broken"}
    released(mirror, "alter", "--on-bad-value", "null")  # The old command line must keep the settings that it does not know.
    with mirror.looking_up("defaulted", range(10)):
        mirror.execute("TRUNCATE TABLE truncated", "ALTER TABLE defaulted ADD c int DEFAULT 7")
        mirror.execute("ALTER TABLE rewritten RENAME COLUMN v TO w")
        assert stopped(mirror) == {"broken"}
    mirror.assert_equal(without=["broken"], sync=False)
    assert len(mirror.rows("broken")) == 10
    assert not mirror.tables()["parts"]["last_pass"]
    mirror.run("resync", "broken")
    mirror.assert_equal()


def test_a_resync_empties_until_all_servers_can_repair(tmp_path):
    cluster = Cluster(tmp_path, 1, **INGEST_OPTIONS)
    cluster.binary = format3_binary()

    def upgrade(name):
        cluster.end(name)
        cluster.commands[name][0] = str(BINARY)
        cluster.revive(name)
        cluster.wait_until_in_sync()

    with cluster, new_source("postgres", tmp_path) as source:
        mirror = new_mirror(cluster, source.start())
        mirror.add_table("t")
        released(mirror, "create", *mirror.arguments, "--buckets", 1)
        released(mirror, "sync")
        upgrade("coordinator")
        mirror.execute("ALTER TABLE t ALTER v TYPE int USING -v")
        assert stopped(mirror) == {"t"}
        mirror.run("resync")
        mirror.assert_equal()
        assert mirror.changelog_length("t") == 30
        upgrade("tablet-0")
        # The coordinator may not have noticed the stop yet, so its health proves nothing.
        poll(lambda: cluster.serves(f"{mirror.name}.t"), "the upgraded server does not serve the table", 60)
        mirror.run("resync")
        mirror.assert_equal()
        assert mirror.changelog_length("t") == 30
