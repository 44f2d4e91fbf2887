"""Leaders in one rack, Kafka consumers on followers, and the counters of both, on three servers in the racks a, b and c."""

import collections
import struct

import confluent_kafka as ck
import pytest

import kafka_wire as kw
from cli import failure, scan, strom, write
from copied_bytes import ReadBytes
from harness import poll
from http_api import Api
from kafka_clients import LIMIT_S, Clients
from kafka_fetch import Fetcher
from kafka_fixtures import with_kafka_listener
from kafka_sessions import Session
from role_cluster import RoleCluster
from status_api import Metrics, await_green, await_issue, status, table_path
from stores import Store

RACKS, NOT_LEADER, NO_REPLICA = "abc", 6, -1
HTTP = {"strom.http.listen": "localhost:0"}
VALUES = [b"%04d" % n * 250 for n in range(20)]


@pytest.fixture(scope="module")
def zones(tmp_path_factory):
    """Kafka clients; `.server` is the RoleCluster."""
    options = HTTP | {"default.replication.factor": 3, "strom.preferred-leader.delay": "1ms"}
    with (
        Store(tmp_path_factory.mktemp("store")) as store,
        RoleCluster(tmp_path_factory.mktemp("zones") / "cluster", store, options) as cluster,
    ):
        tablets = [cluster.tablet(n).with_options({"tablet-server.rack": rack}) for n, rack in enumerate(RACKS)]
        cluster.tablets = [with_kafka_listener(tablet) for tablet in tablets]
        cluster.start(cluster.coordinator)
        cluster.start(*cluster.tablets)
        clients = Clients(",".join(tablet.kafka_address for tablet in cluster.tablets), cluster)
        clients.await_brokers(3)
        yield clients


def leaders(cluster, table):
    return {bucket.get("leader") for bucket in status(cluster.port, "Bucket", table=table_path(table))["buckets"]}


def alter(cluster, table, option):
    strom(cluster, "table", "alter", table, "--set", option)
    poll(lambda: not status(cluster.port, "Cluster")["rebalancing"], "the moves do not end", LIMIT_S)


def sent(cluster, kind):
    """The bytes by pair of racks."""
    pairs = [pair for server in Api(cluster.coordinator).get("costs")["servers"] for pair in server["racks"]]
    return collections.Counter({(pair["from_rack"], pair["to_rack"]): pair["bytes"] for pair in pairs if pair["kind"] == kind})


def begin_fetch(connection, topic, offset, rack, wait_ms=0):
    head = struct.pack(">iiiibiii", -1, wait_ms, 1, 1 << 20, 0, 0, -1, 1) + kw.string(topic)
    return connection.send(kw.FETCH, 11, head + struct.pack(">iiiqqii", 1, 0, -1, offset, -1, 1 << 20, 0) + kw.string(rack))


def end_fetch(connection, topic, request):
    """Returns the error code, the preferred read replica, and whether there are records."""
    error, replica, size = struct.unpack_from(">4xh28xii", connection.receive(request), 20 + len(topic))
    return error, replica, size > 0


def fetch(zones, server, topic, offset, rack):
    with kw.Connection(zones.server.tablets[server].kafka_address) as connection:
        return end_fetch(connection, topic, begin_fetch(connection, topic, offset, rack))


def fill(zones, topic, config=None):
    """Creates a topic with VALUES, which server 0 leads."""
    zones.create(topic, config=config)
    alter(zones.server, f"kafka.{topic}", "table.leader.rack=a")
    zones.produce(topic, [{"key": value[:4], "value": value} for value in VALUES])


def read(consumer, count):
    messages = consumer.consume(count, LIMIT_S)
    return [message.error() or message.value() for message in messages]


@pytest.mark.parametrize("storage", ["table.replication.factor=2", "table.storage=object"])
def test_leaders_start_in_their_rack_and_follow_an_alter(zones, topic, storage):
    cluster, rows = zones.server, [{"k": k} for k in range(20)]
    create = ["table", "create", topic, "--column", "k INT", "--primary-key", "k", "--buckets", 3]
    assert "valid values: a, b, c" in failure(cluster, *create, "--set", "table.leader.rack=d")
    assert "name of a rack" in failure(cluster, *create, "--set", "table.leader.rack=")
    strom(cluster, *create, "--set", "table.leader.rack=b", "--set", storage)
    write(cluster, "upsert", topic, rows)
    assert leaders(cluster, topic) == {1}
    alter(cluster, topic, "table.leader.rack=c")
    assert leaders(cluster, topic) == {2}
    assert sorted(scan(cluster, topic), key=lambda row: row["k"]) == rows


def test_a_consumer_reads_in_its_rack_and_the_bytes_are_counted(zones, topic):
    before = sent(zones.server, "replication")
    fill(zones, topic)
    copied = sent(zones.server, "replication") - before
    assert set(copied) == {("a", "b"), ("a", "c")}
    assert all(20_000 < size < 25_000 for size in copied.values())
    for rack, pair in {"a": ("a", "a"), "b": ("b", "b"), "elsewhere": ("a", "other"), "": ("a", "unknown")}.items():
        before = sent(zones.server, "client")
        with zones.consumer(settings={"client.rack": rack}) as consumer:
            consumer.assign([ck.TopicPartition(topic, 0, 0)])
            assert read(consumer, len(VALUES)) == VALUES
        assert set(sent(zones.server, "client") - before) == {pair}
    metrics = Metrics(Api(zones.server.tablets[1]).port)
    assert metrics.sum("strom_rack_bytes_total", kind="client", to_rack="b") == sent(zones.server, "client")["b", "b"]


def test_a_follower_wakes_a_long_poll_and_leaves_range_errors_to_the_leader(zones, topic):
    fill(zones, topic)
    assert fetch(zones, 0, topic, 0, "b") == (0, 1, False)
    with kw.Connection(zones.server.tablets[1].kafka_address) as connection:
        request = begin_fetch(connection, topic, len(VALUES), "b", wait_ms=600_000)
        zones.produce(topic, [b"late"])
        assert end_fetch(connection, topic, request) == (0, NO_REPLICA, True)
    assert fetch(zones, 1, topic, 1000, "b") == (NOT_LEADER, 0, False)
    assert fetch(zones, 1, topic, 0, "c") == (NOT_LEADER, 0, False)
    assert fetch(zones, 1, topic, 0, "") == (NOT_LEADER, NO_REPLICA, False)
    poll(lambda: fetch(zones, 0, topic, 1000, "b") == (kw.OUT_OF_RANGE, NO_REPLICA, False), "no range error", LIMIT_S)


def test_a_follower_serves_committed_records_and_reads_them_once(zones, topic):
    fill(zones, topic)
    producer, follower = zones.producer({"transactional.id": topic, "linger.ms": 0}), zones.server.tablets[1]
    producer.init_transactions(LIMIT_S)
    key, count = (topic, 0), 60
    with Fetcher(follower.kafka_address) as client:
        poll(lambda: client.ask({key: 0}, rack="b").only.high_watermark == len(VALUES), "the follower does not serve", LIMIT_S)
        read = ReadBytes(follower.process.pid)
        request = client.begin({key: len(VALUES)}, rack="b", committed=True, wait_ms=600_000, min_bytes=count * 4000)
        for number in range(count):
            if number % 10 == 0:
                producer.begin_transaction()
            producer.produce(topic, bytes(4000))
            producer.flush(LIMIT_S)
            if number % 10 == 9:
                (producer.abort_transaction if number == 19 else producer.commit_transaction)(LIMIT_S)
        response = client.end(request)
        assert read.per_byte(response.size) <= 3
    assert response.only.last_stable == len(VALUES) + count + count // 10
    assert [first for _, first in response.only.aborted] == [len(VALUES) + 11]


def test_a_fetch_session_is_redirected_served_by_a_follower_and_sent_back(zones, topic):
    fill(zones, topic)
    key, tablets = (topic, 0), zones.server.tablets
    with kw.Connection(tablets[0].kafka_address) as leader, kw.Connection(tablets[1].kafka_address) as follower:
        assert Session(leader, "b").open({key: len(VALUES)}).partitions[key].read_replica == 1
        session = Session(follower, "b")
        session.open({key: len(VALUES)})
        request = session.begin(wait_ms=600_000)
        zones.produce(topic, [b"late"])
        assert session.end(request).batches() == {key: [len(VALUES)]}
        request = session.begin({key: len(VALUES) + 1}, wait_ms=600_000)
        alter(zones.server, f"kafka.{topic}", "table.replication.factor=1")
        found = session.end(request).partitions[key]
        assert (found.error, found.read_replica) == (NOT_LEADER, 0)


def test_the_leader_serves_a_compacted_topic(zones, topic):
    fill(zones, topic, {"cleanup.policy": "compact"})
    assert fetch(zones, 0, topic, 0, "b") == (0, NO_REPLICA, True)
    assert fetch(zones, 1, topic, 0, "b") == (NOT_LEADER, 0, False)


def test_requests_to_the_store_are_counted(make_server, minio):
    api = Api(make_server(HTTP | minio.options()).start())
    [own] = api.get("costs")["servers"]
    counts = {entry["operation"]: entry["count"] for entry in own["store_requests"]}
    assert all(counts[operation] > 0 for operation in ("LIST", "PUT", "GET", "DELETE"))  # the startup check
    assert counts["POST"] == 0
    assert Metrics(api.port).sum("strom_object_store_requests_total", operation="PUT") >= counts["PUT"]


@pytest.mark.full
def test_the_java_consumer_reads_in_its_rack(zones, topic):
    fill(zones, topic)
    before = sent(zones.server, "client")
    where = ["--topic", topic, "--partition", 0, "--offset", 0, "--consumer-property", "client.rack=c"]
    assert zones.tool("consumer.ConsoleConsumer", *where, "--max-messages", len(VALUES)).encode().split()[-20:] == VALUES
    assert set(sent(zones.server, "client") - before) == {("c", "c")}


@pytest.mark.full
@pytest.mark.parametrize("change", ["table.replication.factor=1", "table.leader.rack=b", "table.leader.rack=c", "kill"])
def test_a_consumer_keeps_its_position_when_its_follower_changes(zones, topic, change):
    fill(zones, topic)
    with zones.consumer(settings={"client.rack": "b", "auto.offset.reset": "error"}) as consumer:
        consumer.assign([ck.TopicPartition(topic, 0, 0)])
        assert read(consumer, len(VALUES)) == VALUES
        if change == "kill":
            zones.server.tablets[1].kill()
        else:
            alter(zones.server, f"kafka.{topic}", change)
        zones.produce(topic, [b"next"])
        received = read(consumer, 1)
    if change == "kill":
        zones.server.start(zones.server.tablets[1])
        await_green(zones.server)
    assert received == [b"next"]


def test_other_racks_lead_until_the_rack_returns(zones):
    cluster, rows = zones.server, [{"k": 1, "p": "before"}, {"k": 2, "p": "during"}]
    options = ["--set", "table.leader.rack=c", "--set", "table.replication.factor=2", "--buckets", 2]
    strom(cluster, "table", "create", "parted", "--column", "k INT", "--column", "p STRING", "--partition-by", "p", *options)
    write(cluster, "append", "parted", rows[:1])
    assert leaders(cluster, "parted") == {2}
    cluster.tablets[2].stop()
    await_issue(cluster, "leader_rack_unavailable", "fluss.parted")
    write(cluster, "append", "parted", rows[1:])
    assert leaders(cluster, "parted") <= {0, 1}
    cluster.start(cluster.tablets[2])
    poll(lambda: leaders(cluster, "parted") == {2}, "the leaders do not return", LIMIT_S)
    await_green(cluster)
    assert sorted(scan(cluster, "parted"), key=lambda row: row["k"]) == rows
