"""Distributed Kafka Connect with Debezium's MariaDB connector. It also runs on Apache Kafka.

Connect keeps its configuration, offsets and status in compacted topics, and Debezium its schema history in a fourth topic.
"""

import json

import pytest
from mariadb import DATABASE, MariaDb

from harness import poll
from kafka_broker import jars
from kafka_clients import LIMIT_S
from kafka_connect import call, connector_settings, worker

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


def test_another_worker_resumes_the_change_stream(broker, topic, tmp_path):
    changes = f"{topic}.{DATABASE}.orders"
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/debezium").symlink_to(jars("debezium"))

    def await_changes(count):
        poll(lambda: broker.partitions(changes), "Connect creates no topic", 2 * LIMIT_S, 0.5)
        broker.await_partitions(changes, 1)
        poll(lambda: broker.offsets(changes)[1] >= count, f"there are fewer than {count} changes", 2 * LIMIT_S, 0.5)

    with MariaDb(tmp_path) as database:
        database.start()
        database.run(f"CREATE TABLE {DATABASE}.orders (id INT PRIMARY KEY, amount INT)")
        database.run(f"INSERT INTO {DATABASE}.orders VALUES (1, 10)")
        with worker(broker, topic, tmp_path) as port:
            call(port, "PUT", "/connectors/shop/config", connector_settings(broker, topic, database))
            await_changes(1)
            database.run(f"INSERT INTO {DATABASE}.orders VALUES (2, 20)")
            await_changes(2)
        database.run(f"UPDATE {DATABASE}.orders SET amount = 11 WHERE id = 1")
        database.run(f"DELETE FROM {DATABASE}.orders WHERE id = 2")
        with worker(broker, topic, tmp_path):
            await_changes(5)

    found = [
        (json.loads(message.key())["id"], message.value() and json.loads(message.value())["op"])
        for message in broker.consume(changes)
    ]
    assert found == [(1, "r"), (2, "c"), (1, "u"), (2, "d"), (2, None)]
    assert broker.configs(f"{topic}-offset")["cleanup.policy"].value == "compact"
