"""Rows expire on time in a small table, but a table of an earlier release keeps them until a user agrees."""

import json
import re
import shutil
import struct

import pytest

import cli
import wire
from mirror_fixtures import Mirror
from restoring import storage
from server import command

DAY_MS = 86_400_000
QUICK = {"log.retention.check-interval": "50ms", "remote.log.task-interval-duration": "100ms"}


class Site:
    """A server whose clock starts in the past and moves only on request."""

    def __init__(self, make_server, directory):
        self.clock, self.now, self.probes = directory / "clock", 1_700_000_000_000, 0
        self.clock.touch()
        self.advance(0)
        self.server = make_server(QUICK | {"strom.test.clock-file": self.clock}).start()

    def advance(self, ms):
        self.now += ms
        with self.clock.open("r+b") as file:
            file.write(struct.pack("<qq", self.now, 0))

    def create(self, table):
        with self.server.client() as client:
            return client.new_table(f"fluss.{table}")

    def append(self, table):
        with self.server.client() as client:
            client.produce(table, wire.indexed_batch([(1, "row")]))

    def start_of(self, table):
        with self.server.client() as client:
            return client.offset(table, wire.EARLIEST)

    def await_retention(self):
        """Two expiries in a new table prove one whole pass over the others."""
        self.probes += 1
        with self.server.client() as client:
            probe = client.new_table(f"fluss.probe{self.probes}", properties={"table.log.ttl": "1ms"})
        for end in (1, 2):
            self.append(probe)
            self.advance(10)
            self.server.wait_for(lambda end=end: self.start_of(probe) == end, "a small table's rows did not expire")

    def store_as_earlier_release(self):
        self.server.stop()
        data, file = self.server.directory / "data", self.server.directory / "export"
        assert command("metadata", "export", data, file)[0] == 0
        file.write_text(file.read_text().replace(r'\"enforces_ttl\":true,', ""))
        shutil.rmtree(data / "metadata.store")
        assert command("metadata", "import", data, file)[0] == 0

    def overdue(self):
        """Returns the commands that doctor offers for each table."""
        found = json.loads(cli.run(self.server, "doctor", "--output", "json").stdout)["findings"]
        remedies = [re.findall("`strom ([^`]*)`", one["remedy"]) for one in found if one["check"] == "overdue-rows"]
        return {commands[0].split()[2]: commands for commands in remedies}


@pytest.fixture
def site(make_server, tmp_path):
    return Site(make_server, tmp_path)


def test_rows_that_trickle_in_expire_on_time(site):
    table = site.create("t")
    for half_days in range(1, 20):
        site.append(table)
        if half_days < 4:
            site.server.kill()
            site.server.start()
        site.advance(DAY_MS // 2)
        site.await_retention()
        expired = max(half_days - 13, 0)
        assert expired - 1 <= site.start_of(table) <= expired
    assert site.overdue() == {}


def test_neither_an_upgrade_nor_a_backup_deletes_overdue_rows(site):
    tables = {name: site.create(name) for name in ("kept", "expiring")}
    site.create("empty")
    for table in tables.values():
        site.append(table)
    site.store_as_earlier_release()
    site.advance(30 * DAY_MS)
    server = site.server.with_options(storage(site.server.directory)).start()
    for count in (1, 2, 3):
        cli.strom(server, "backup", "now")
        site.advance(30 * DAY_MS)
        site.await_retention()
        for name, table in tables.items():
            assert len(cli.scan(server, name)) == count
            site.append(table)
    offered = site.overdue()
    assert sorted(offered) == ["fluss.expiring", "fluss.kept"]
    cli.strom(server, *offered["fluss.expiring"][0].split())
    cli.strom(server, *offered["fluss.kept"][1].split())
    server.wait_for(lambda: site.start_of(tables["expiring"]) == 3, "the overdue rows did not expire")
    site.await_retention()
    assert [len(cli.scan(server, name)) for name in tables] == [4, 1]
    assert site.overdue() == {}


def test_a_table_from_a_file_or_query_keeps_its_rows(site, tmp_path):
    (tmp_path / "rows.csv").write_text("n\n1\n")
    cli.strom(site.server, "table", "create", "filed", "--from", tmp_path / "rows.csv")
    cli.strom(site.server, "sql", "--write", """CREATE TABLE queried AS FROM filed;
        CREATE TABLE expiring WITH ('table.log.ttl' = '1d') AS FROM filed""")
    site.advance(30 * DAY_MS)
    site.await_retention()
    assert [len(cli.scan(site.server, table)) for table in ("filed", "queried", "expiring")] == [1, 1, 0]


def test_a_mirror_keeps_overdue_rows_if_its_source_does(site):
    for name in ("old", "limited"):
        site.append(site.create(name))
    site.store_as_earlier_release()
    server = site.server.start()
    site.append(site.create("new"))
    for name, arguments in {"a": ["fluss.old,fluss.new"], "b": ["fluss.limited", "--set", "table.log.ttl=7d"]}.items():
        Mirror(server, name).of_tables(None, *arguments).sync()
    site.advance(30 * DAY_MS)
    site.await_retention()
    assert [len(cli.scan(server, table)) for table in ("a.old", "a.new", "b.limited")] == [1, 0, 0]
    assert "overdue" not in cli.strom(server, "table", "describe", "a.old", "--output", "json")
    cli.strom(server, *site.overdue()["a.old"][0].split())
    server.wait_for(lambda: cli.scan(server, "a.old") == [], "the overdue rows did not expire")
