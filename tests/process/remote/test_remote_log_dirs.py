"""Each table's remote log goes to the entry of remote.data.dirs that the table was assigned."""

import wire
from cli import strom
from harness import find, poll
from tiering import ONE_LOCAL, TIERING, append, assert_whole, batch, local_bases, remote_files, wait_until_tiered
from way import Way


def two_tables(server):
    with server.client() as client:
        tables = {name: client.new_table(f"fluss.{name}", properties=ONE_LOCAL) for name in ("t", "u")}
        for table in tables.values():
            append(client, table, range(20))
    return tables


def test_logs_are_spread_over_s3_and_a_directory(make_server, minio, tmp_path):
    mounted = tmp_path / "mounted"
    server = make_server(TIERING | minio.options() | {"remote.data.dirs": f"{minio.root('other/')},{mounted}"}).start()
    tables = two_tables(server)
    wait_until_tiered(server.options["data.dir"], keep=2)
    assert minio.objects("other/log/fluss/t-")
    assert find(mounted, "log/fluss/u-*/0/*/*.log")
    assert minio.objects("root/log/") == minio.objects("other/log/fluss/u-") == []
    server.kill()
    with server.start().client() as client:
        for table in tables.values():
            client.wait_until_served(table)
        # `auto` leaves S3 to clients, and reads the directory for them.
        assert client.fetch(tables["t"], 0) == b""
        assert_whole(client.read(tables["u"]), 20)
        for name in tables:
            client.drop_table(f"fluss.{name}")
    poll(lambda: minio.objects("other/log/") == [] and not find(mounted, "log/fluss/*"), "files are left")


def test_log_continues_in_a_directory_that_is_no_longer_listed(make_server, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    server = make_server(TIERING | {"remote.data.dirs": f"{first},{second}"}).start()
    tables = two_tables(server)
    wait_until_tiered(server.options["data.dir"], keep=2)
    before = len(remote_files(second, "log"))
    server.stop()
    with server.with_options({"remote.data.dirs": first}).start().client() as client:
        client.wait_until_served(tables["u"])
        append(client, tables["u"], range(20, 40))
        wait_until_tiered(server.options["data.dir"], table="u")
        assert_whole(client.read(tables["u"]), 40)
    assert len(remote_files(second, "log")) > before > 0
    assert not find(first, "log/fluss/u-*")


def test_unmounted_directory_pauses_only_its_tables(make_server, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    server = make_server(TIERING | {"remote.data.dirs": f"{first},{second}"}).start()
    data = server.options["data.dir"]
    poll((second / ".strom_cluster").exists, "the directory is not marked")
    server.stop()
    away = second.rename(tmp_path / "away")
    tables = two_tables(server.start())
    wait_until_tiered(data, table="t")
    assert "log tiering paused" in server.text()
    assert local_bases(data, "u")[0] == 0
    assert not second.exists()
    away.rename(second)
    wait_until_tiered(data, table="u")
    with server.client() as client:
        assert_whole(client.read(tables["u"]), 20)


def test_directory_added_at_run_time_is_used_by_a_cluster(make_cluster, tmp_path):
    cluster = make_cluster(TIERING, servers=2)
    added = tmp_path / "added"
    strom(cluster, "cluster", "config", "--set", f"remote.data.dirs={added}")
    poll(lambda: len(find(added, "strom/servers/[01]")) == 2, "the servers do not mark the directory")
    with cluster.client() as client:
        client.create_table("fluss.t", properties={**ONE_LOCAL, "table.replication.factor": "2"})
        table, way = client.table_id("fluss.t"), Way(cluster, "fluss.t")
    for number in range(20):
        way.ask(wire.Client.produce, table, batch(number))
    for name in cluster.tablet_servers():
        wait_until_tiered(cluster.home / name / "data")
    assert remote_files(added, "log")
    assert not remote_files(cluster.home / "remote", "log")
    assert_whole(way.ask(wire.Client.read, table), 20)
