"""What Fluss's own tools read from a server: the orphan file cleaner, configuration files and the test control port."""

import json
import os
import pathlib
import socket
import uuid

import pytest

import wire
from harness import expect, poll
from ports import free_port
from roles import handshake
from tiering import LIST_REMOTE_LOG_MANIFESTS, ONE_LOCAL, TIERING, assert_whole, batch, wait_until_tiered

BATCHES = 30


def clean(client, table):
    """Deletes what the cleaner would with --allow-delete-manifest: it compares roots and manifest paths as strings."""
    configs = client.configs()
    keys = [key for key in ("remote.data.dir", "remote.data.dirs") if key in configs]
    roots = [root.removesuffix("/") for key in keys for root in configs[key][0].split(",")]
    info = client.call(wire.GET_TABLE_INFO, wire.blob(1, wire.path(table)))
    table_id = client.table_id(table)
    listing = client.call(wire.LIST_PARTITION_INFOS, wire.blob(1, wire.path(table))) if table == "fluss.parted" else {}
    targets = [(wire.number(2, wire.one(one, 1)), wire.one(one, 3)) for one in map(wire.parse, listing.get(1, []))]
    for partition, root in targets or [(b"", wire.one(info, 6))]:
        assert root.decode().removesuffix("/") in roots, "the cleaner would skip the table"
        [entry] = client.call(LIST_REMOTE_LOG_MANIFESTS, wire.number(1, table_id) + partition)[1]
        active = wire.one(wire.parse(entry), 2).decode()
        manifest = json.loads(pathlib.Path(active.removeprefix("file:")).read_text())
        segments = {segment["segment_id"] for segment in manifest["remote_log_segments"]}
        directory = pathlib.Path(os.path.normpath("/" + root.decode().removeprefix("file:").lstrip("/")))
        for file in list(directory.glob(f"log/fluss/*-{table_id}/**/*.*")):
            if f"file:{file}" != active and file.parent.name not in segments:
                file.unlink()


def fill(server):
    """Returns the ID and the partition of each table, once all closed segments are remote."""
    with server.client() as client:
        handshake(client, "fluss")  # The server does not check the partition values in Java's rows.
        client.create_table("fluss.plain", properties=ONE_LOCAL)
        client.create_table("fluss.parted", partition_keys=["b"], properties=ONE_LOCAL)
        client.create_partition("fluss.parted", "b", "x")
        [partition] = client.partitions("fluss.parted").values()
        logs = {"plain": (client.table_id("fluss.plain"), None), "parted": (client.table_id("fluss.parted"), partition)}
        for name, (table, partition) in logs.items():
            client.wait_until_served(table, partition=partition)
            for number in range(BATCHES):
                client.produce(table, batch(number), partition=partition)
            wait_until_tiered(server.options["data.dir"], table=name)
    return logs


def assert_only_garbage_is_cleaned(server, logs, remote):
    """Uploads are off, so that only the cleaner changes files."""
    server.with_options({"remote.log.task-interval-duration": "0s"}).start()
    live = sorted(remote.glob("log/**/*.*"))
    for metadata in list(remote.glob("log/**/metadata")):
        (metadata / f"{uuid.uuid4()}.manifest").write_text("{}")
        (segment := metadata.parent / str(uuid.uuid4())).mkdir()
        (segment / f"{0:020}.log").write_text("garbage")
    assert len(list(remote.glob("log/**/*.*"))) == len(live) + 4
    with server.client() as client:
        for name in logs:
            clean(client, f"fluss.{name}")
        assert sorted(remote.glob("log/**/*.*")) == live
        for table, partition in logs.values():
            client.wait_until_served(table, partition=partition)
            assert_whole(client.read(table, partition=partition), BATCHES)
    server.stop()


def test_the_orphan_cleaner_deletes_garbage_and_no_live_file(make_server, tmp_path):
    """The manifests are committed under one spelling of the directory, and cleaned under each of the others."""
    remote = tmp_path / "remote"
    server = make_server({**TIERING, "remote.data.dir": f"file://{remote}"}).start()
    logs = fill(server)
    server.stop()
    for spelling in (f"file://{remote}", str(remote), f"file:{remote}/", f"{tmp_path}/.//remote"):
        assert_only_garbage_is_cleaned(server.with_options({"remote.data.dir": spelling}), logs, remote)


@pytest.mark.parametrize("key", ["remote.data.dir", "remote.data.dirs"])
def test_the_orphan_cleaner_works_on_a_linked_directory(make_server, tmp_path, key):
    (tmp_path / "disk").mkdir()
    (tmp_path / "link").symlink_to(tmp_path / "disk")
    server = make_server({**TIERING, key: f"file://{tmp_path}/link/"}).start()
    logs = fill(server)
    server.stop()
    assert_only_garbage_is_cleaned(server, logs, tmp_path / "disk")


def test_the_control_port_reports_the_remote_log(make_server, tmp_path):
    port = free_port()
    server = make_server({**TIERING, "remote.data.dir": str(tmp_path / "remote"), "strom.test.control-port": str(port)})
    table, _ = fill(server.start())["plain"]

    def reports_remote_range():
        with socket.create_connection(("127.0.0.1", port)) as connection, connection.makefile() as reader:
            connection.sendall(f"replica {table} - 0\n".encode())
            facts = dict(word.split("=") for word in reader.readline().split()[1:])
        assert not {"lake_snapshot_id", "lake_max_timestamp"} & facts.keys()
        return (facts["remote_log_start_offset"], facts["remote_log_end_offset"]) == ("0", facts["local_log_start_offset"])

    poll(reports_remote_range, "the remote log is not reported")


def test_an_empty_value_is_accepted_but_no_nested_key(make_server, tmp_path):
    server, config = make_server(), tmp_path / "server.yaml"
    del server.options["strom.http.listen"]
    arguments = [*server.arguments(), "--config", str(config)]
    for text, complaint in [
        ("security.ssl:\n\n  enabled.listeners: FLUSS\n", "server.yaml:1: .*nested keys are not supported"),
        ("strom.zookeeper.digest.password: #secret\n", "server.yaml:1: expected 'key: value'"),
        (":\n", "server.yaml:1: expected 'key: value'"),
    ]:
        config.write_text(text)
        expect(server.refusal(*arguments), complaint)
    config.write_text("strom.http.listen: \ntablet-server.rack: # none\ndatalake.format:")
    with server.start(*arguments).client() as client:
        assert [client.configs()[key][0] for key in ("strom.http.listen", "tablet-server.rack", "datalake.format")] == [""] * 3
