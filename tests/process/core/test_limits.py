"""Names, options and descriptors are rejected up front with the limit in the message, or they work."""

import datetime

import pytest

import ddl
import wire
from cli import scan, write
from ddl import rejected

UNKNOWN, TOO_LARGE, INVALID_TABLE, INVALID_DATABASE, INVALID_REPLICATION = -1, 13, 15, 16, 17
NON_PRIMARY_KEY_TABLE, INVALID_CONFIG, INVALID_PARTITION, TOO_MANY_BUCKETS, CONFIG = 20, 39, 43, 49, 64
AUTO = "table.auto-partition."
STRING = {"type": "STRING"}


@pytest.fixture
def client(server):
    with server.client(timeout=60) as connected:
        yield connected


def restart(server):
    server.stop()
    server.start()


@pytest.mark.parametrize("name", ["high-watermark-checkpoint", "recovery-point-offset-checkpoint", "remote-log-index-cache"])
def test_database_names_of_data_directory_entries_are_reserved(client, name):
    rejected(INVALID_DATABASE, "reserved", ddl.create_database, client, name)
    assert client.databases() == ["fluss"]


def test_longest_partition_name_works_and_a_longer_one_is_rejected(server, client):
    ddl.create_table(client, "fluss.t", columns={**ddl.COLUMNS, "w": STRING}, partition_key=["v", "w"])
    rejected(INVALID_PARTITION, "the limit is 252", ddl.create_partition, client, "fluss.t", {"v": "a" * 126, "w": "b" * 126})
    row = {"k": 1, "v": "a" * 126, "w": "b" * 125}
    write(server, "append", "t", [row])
    restart(server)
    assert scan(server, "t") == [row]


@pytest.mark.parametrize(("code", "text", "descriptor"), [
    (INVALID_TABLE, "the limit is 900000", {"comment": "c" * 900_000}),
    (INVALID_TABLE, "the limit is 900000", {"custom_properties": {f"k{i}": "v" * 1000 for i in range(900)}}),
    (INVALID_TABLE, "the limit is 900000", {"columns": {"c" * 900_000: STRING}}),
    (INVALID_TABLE, "the limit is 4194304", {"comment": "c" * (4 << 20)}),
    (INVALID_TABLE, "the limit is 67108864", {"columns": {"b": {"type": "BINARY", "length": 2**31 - 1}}}),
    (INVALID_TABLE, "the limit is 1073741824", {"schema": {"highest_field_id": 2**31 - 1}}),
    (INVALID_TABLE, "duplicate partition key", {"partition_key": ["v", "v"]}),
    (INVALID_TABLE, "the limit is 117",
     {"columns": {f"c{i}": STRING for i in range(130)}, "partition_key": [f"c{i}" for i in range(129)]}),
    (INVALID_TABLE, "not a partition key", {"partition_key": ["v"], "properties": {AUTO + "enabled": "true", AUTO + "key": "k"}}),
    (INVALID_CONFIG, "the limit is 1000", {"partition_key": ["v"], "properties": {AUTO + "num-precreate": "2147483647"}}),
    (INVALID_REPLICATION, "900000", {"partition_key": ["v"], "properties": {"table.replication.factor": "2147483647"}}),
], ids=["comment", "properties", "column name", "request", "binary", "field id", "duplicate key", "keys", "time key",
        "precreate", "replicas"])
def test_unusable_table_is_rejected(client, code, text, descriptor):
    rejected(code, text, ddl.create_table, client, "fluss.t", **descriptor)
    assert client.tables("fluss") == []


def test_bucket_count_is_limited_whatever_the_option_says(make_server):
    with make_server({"max.bucket.num": 2**31 - 1}).start().client() as client:
        rejected(TOO_MANY_BUCKETS, "900000", ddl.create_table, client, "fluss.t", partition_key=["v"], bucket_count=2**31 - 1)


@pytest.mark.parametrize(("code", "alter", "name"), [(INVALID_TABLE, ddl.alter_table, "fluss.t"),
                                                     (INVALID_DATABASE, ddl.alter_database, "fluss")], ids=["table", "database"])
def test_alter_cannot_grow_a_descriptor_past_its_limits(server, client, code, alter, name):
    ddl.create_table(client, "fluss.t")
    alter(client, name, {"first": "v" * 500_000})
    rejected(code, "the limit is 900000", alter, client, name, {"second": "v" * 500_000})
    rejected(code, "UTF-8", alter, client, name, {"text": b"\xff"})
    rejected(INVALID_CONFIG, "the limit is 5000", alter, client, name, {str(i): "" for i in range(5001)})
    restart(server)
    write(server, "append", "t", [{"k": 1, "v": "a"}])
    assert scan(server, "t") == [{"k": 1, "v": "a"}]


@pytest.mark.full
def test_alter_cannot_add_more_properties_than_a_restart_loads(server, client):
    ddl.alter_database(client, "fluss", {str(i): "" for i in range(5000)})
    rejected(INVALID_DATABASE, "5000 members", ddl.alter_database, client, "fluss", {"one more": ""})
    restart(server)


@pytest.mark.parametrize(("name", "kind", "text"), [
    ("deep", ddl.nested_array(198), "deeper than 200"),
    (b"\xff", STRING, "UTF-8"),
    ("c" * 900_000, STRING, "the limit is 900000"),
    ("wide", {"type": "BINARY", "length": 2**30}, "the limit is 67108864"),
], ids=["nesting", "encoding", "size", "binary"])
def test_unusable_column_is_not_added(client, name, kind, text):
    ddl.create_table(client, "fluss.t")
    rejected(INVALID_TABLE, text, ddl.add_column, client, "fluss.t", name, kind)
    assert client.columns("fluss.t") == (1, ["k", "v"])


def test_precreate_count_is_checked_only_when_it_changes(make_server):
    server = make_server({"max.partition.num": 10}).start()
    with server.client() as client:
        ddl.create_table(client, "fluss.t", partition_key=["v"], properties={AUTO + "num-precreate": "10"})
        rejected(INVALID_CONFIG, "the limit is 10", ddl.alter_table, client, "fluss.t", {AUTO + "num-precreate": "11"})
    restart(server.with_options({"max.partition.num": 5}))
    with server.client() as client:
        ddl.alter_table(client, "fluss.t", {"table.log.ttl": "1d"})
        rejected(INVALID_CONFIG, "the limit is 5", ddl.alter_table, client, "fluss.t", {AUTO + "enabled": "true"})


def test_enabling_auto_partitioning_drops_only_expired_times(server, client):
    kept = [datetime.date.today().isoformat(), "1", "19991340", "eu"]
    ddl.create_table(client, "fluss.t", partition_key=["v"])
    write(server, "append", "t", [{"k": 1, "v": value} for value in [*kept, "19990101"]])
    ddl.alter_table(client, "fluss.t", {AUTO + "enabled": "true", AUTO + "num-precreate": "1"})
    # Drops precede the creation of today's partition.
    server.wait_for(lambda: set(client.partitions("fluss.t")) - {*kept, "19990101"}, "no partition was created")
    assert sorted(row["v"] for row in scan(server, "t")) == sorted(kept)


def test_time_format_applies_without_auto_partitioning(client):
    ddl.create_table(client, "fluss.t", partition_key=["v"], properties={AUTO + "time-format": "yyyy-MM-dd"})
    rejected(INVALID_PARTITION, "yyyy-MM-dd", ddl.create_partition, client, "fluss.t", {"v": "20000101"})
    ddl.create_partition(client, "fluss.t", {"v": "2000-01-01"})
    assert list(client.partitions("fluss.t")) == ["2000-01-01"]


def test_releasing_a_lease_on_a_log_table_is_rejected(client):
    bucket = wire.number(1, client.new_table("fluss.t")) + wire.number(3, 0)
    rejected(NON_PRIMARY_KEY_TABLE, "fluss.t", client.call, ddl.RELEASE_LEASE, wire.text(1, "job") + wire.blob(2, bucket))


@pytest.mark.parametrize("lease", ["job-\U0001f600", "\u0085", "\ue000", "\ufffd", b"\xff", b"\xc0\xaf", b"a\xe2\x82"])
def test_lease_id_that_zookeeper_forbids_is_rejected(client, lease):
    with pytest.raises(wire.ServerError, match="invalid lease ID"):
        ddl.acquire_lease(client, lease)


def test_producer_offsets_name_a_limited_number_of_tables(client):
    rejected(TOO_LARGE, "the limit is 10000", ddl.register_producer, client, "job", range(10_001))


def test_dynamic_configuration_fits_one_node(client, tmp_path):
    directories = ",".join(f"{tmp_path}/{i}/{'d' * 200}" for i in range(5000))
    rejected(CONFIG, "the limit is 900000", client.alter_configs, remote_data_dirs=directories)
