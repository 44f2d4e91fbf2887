"""Distributed Kafka Connect with Debezium's MariaDB connector. It also runs on Apache Kafka.

Connect keeps its configuration, offsets and status in compacted topics, and Debezium its schema history in a fourth topic.
"""

import contextlib
import json
import subprocess
import urllib.request

import pytest
from mariadb import DATABASE, MariaDb

from harness import poll
from kafka_broker import jars, java_command, write_properties
from kafka_clients import LIMIT_S
from server import free_port

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


def call(port, method, path, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://localhost:{port}{path}", data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=LIMIT_S) as response:
        return json.load(response)


@contextlib.contextmanager
def worker(clients, name, directory):
    """Yields the REST port of a worker of the Connect cluster `name`, and stops it gracefully."""
    port = free_port()
    settings = {
        "bootstrap.servers": clients.address,
        "group.id": name,
        "listeners": f"http://localhost:{port}",
        "plugin.path": directory / "plugins",
        "plugin.discovery": "service_load",
        "scheduled.rebalance.max.delay.ms": 0,
        "offset.storage.partitions": 2,
    }
    for kind in ("config", "offset", "status"):
        settings |= {f"{kind}.storage.topic": f"{name}-{kind}", f"{kind}.storage.replication.factor": 1}
    for part in ("key", "value"):
        settings |= {
            f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter",
            f"{part}.converter.schemas.enable": "false",
        }
    config = write_properties(directory / "worker.properties", settings)
    with (directory / "connect.log").open("ab") as log:
        process = subprocess.Popen(
            java_command("org.apache.kafka.connect.cli.ConnectDistributed", config), stdout=log, stderr=log
        )

    def is_healthy():
        assert process.poll() is None, "the worker has exited"
        with contextlib.suppress(OSError):
            return call(port, "GET", "/health")["status"] == "healthy"

    try:
        poll(is_healthy, "the worker does not start", 3 * LIMIT_S, 0.5)
        yield port
        process.terminate()
        process.wait(2 * LIMIT_S)
    finally:
        process.kill()
        process.wait()
        print((directory / "connect.log").read_text()[-5000:])


def connector_settings(clients, name, database):
    return {
        "connector.class": "io.debezium.connector.mariadb.MariaDbConnector",
        "database.hostname": "127.0.0.1",
        "database.port": database.port,
        "database.user": "root",
        "database.server.id": 5400,
        "database.include.list": DATABASE,
        "topic.prefix": name,
        "topic.creation.default.partitions": 1,
        "topic.creation.default.replication.factor": -1,
        "schema.history.internal.kafka.bootstrap.servers": clients.address,
        "schema.history.internal.kafka.topic": f"{name}-history",
    }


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
