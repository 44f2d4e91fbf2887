"""A worker of distributed Kafka Connect, and the settings of Debezium's MariaDB connector."""

import contextlib
import json
import subprocess
import urllib.request

from mariadb import DATABASE

from harness import poll
from kafka_broker import java_command, write_properties
from kafka_clients import LIMIT_S
from ports import free_port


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
