"""Follows the guides that mirror topics: from Apache Kafka, and from a Strom in another region."""

import json

import confluent_kafka as ck
import pytest

from cli import scan, strom, write
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from manual_site import follows, install_kafka_tools
from mirror_fixtures import QUIET_PERIOD, Mirror
from ports import free_port
from status_api import await_green


def fill(clients, topic, values):
    """The group `billing` has read all values but the last."""
    clients.create(topic)
    clients.produce(topic, values)
    with clients.consumer("billing") as consumer:
        consumer.commit(offsets=[ck.TopicPartition(topic, 0, len(values) - 1)], asynchronous=False)


@pytest.mark.full
@follows("guides/leave-kafka")
def test_leaving_kafka(reader, standalone, oracle, make_server):
    install_kafka_tools(reader)
    fill(oracle, "orders", ["first", "second", "third"])
    oracle.create("payments", config={"cleanup.policy": "compact"})
    old, new = f"localhost:{free_port()}", f"localhost:{free_port()}"
    make_server({"strom.registry.listen": old}).start()
    reader.execute("curl", "--fail", f"{old}/subjects/payments-value/versions", "--json", json.dumps({"schema": '"long"'}))
    reader.replacements |= {"kafka-1:9092": oracle.address, "https://registry.example.com": f"http://{old}"}
    standalone.with_options({"strom.registry.listen": new}).start()
    reader.run(until="grep late")
    Mirror(standalone, "move").wait_for(lambda status: status["mirror"]["late_records"] == 1)
    reader.run()
    assert Clients(standalone.kafka_address).values("orders") == [b"first", b"second", b"third", b"fourth", b"forgotten"]
    assert json.loads(reader.execute("curl", f"{new}/schemas/ids/1"))["schema"] == '"long"'
    await_green(standalone)


@follows("guides/keep-a-second-region")
def test_a_failover_and_the_way_back(reader, standalone, make_server):
    install_kafka_tools(reader)
    east = with_kafka_listener(make_server({QUIET_PERIOD: "100ms"})).start()
    fill(Clients(east.kafka_address), "clicks", ["/home", "/cart", "/checkout"])
    strom(east, "database", "create", "shop")
    strom(east, "table", "create", "shop.orders", "--column", "id BIGINT", "--column", "customer STRING", "--primary-key", "id")
    write(east, "upsert", "shop.orders", [{"id": 1, "customer": "Ada"}, {"id": 2, "customer": "Grace"}])
    reader.replacements |= {"east:9092": east.kafka_address, "east:9123": f"localhost:{east.port}"}
    standalone.with_options({"strom.group.initial-rebalance-delay": "0s"}).start()
    reader.run(until="--force")
    east.kill()
    reader.run(until="strom ingest drop")

    east.start()
    Clients(east.kafka_address).produce("clicks", ["/lost"])
    write(east, "upsert", "shop.orders", [{"id": 3, "customer": "Edsger"}])
    for name in ("topics", "tables"):
        Mirror(standalone, name).wait_for(lambda status: status["mirror"]["late_records"] == 1)
    reader.run()

    for table in ("kafka.clicks", "shop.orders"):
        strom(east, "table", "drop", table)
    west = Clients(standalone.kafka_address)
    for back in (Mirror(east, "topics").of_topics(west, ".*"), Mirror(east, "tables").of_tables(standalone, "shop.*")):
        back.sync()
        back.promote("--all")
    assert Clients(east.kafka_address).values("clicks") == [b"/home", b"/cart", b"/checkout", b"/help"]
    assert sorted(row["id"] for row in scan(east, "shop.orders")) == [1, 2]
