"""What the manual's reader has: a shell with the tools of the examples, and servers on free ports."""

import os
import pathlib
import shlex

import pytest

import kafka_broker
from kafka_fixtures import with_kafka_listener
from kafka_programs import kcat_command
from manual import Reader
from server import BINARY, ROOT, Server, free_port

FOLLOWED = set()
DEFAULT_PORTS = ["2379", "2380", "8081", "9092", "9122", "9123", "9124", "9125", "9249", "9250", "32010"]
KAFKA_TOOLS = {"kafka-topics.sh": "TopicCommand", "kafka-configs.sh": "ConfigCommand"}


def follows(*names):
    """Gives a test a `reader` of these pages of docs/. The test fails unless it runs all their examples."""
    pages = [f"docs/{name}.md" for name in names]
    FOLLOWED.update(pages)
    return pytest.mark.parametrize("reader", [pages], indirect=True, ids=["pages"])


@pytest.fixture
def reader(request, tmp_path):
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("STROM_", "XDG_", "AWS_"))}
    path = f"{tmp_path}/bin:{pathlib.Path(BINARY).parent}:{os.environ['PATH']}"
    variables |= {"HOME": str(tmp_path), "PATH": path, "AWS_EC2_METADATA_DISABLED": "true"}
    failures = request.session.testsfailed
    with Reader(getattr(request, "param", []), tmp_path, variables) as made:
        made.replacements = {f":{port}": f":{free_port()}" for port in DEFAULT_PORTS}
        made.replacements |= {"/usr/share/strom/": f"{ROOT}/deploy/", "/etc/strom/": f"{tmp_path}/"}
        made.variables["STROM_SERVER"] = made.adapt("localhost:9123")
        yield made
    assert not made.pending or request.session.testsfailed > failures, f"the test did not run {made.pending[0]}"


def connect(reader, target):
    """Points the examples at a server or cluster."""
    reader.variables["STROM_SERVER"] = f"localhost:{target.port}"
    reader.replacements[":9123"] = f":{target.port}"


@pytest.fixture
def standalone(reader):
    """The reader's server, with HTTP and Kafka listeners. It is not started yet."""
    with with_kafka_listener(Server(reader.directory, data="strom-data")) as server:
        connect(reader, server)
        reader.replacements[":9092"] = f":{server.kafka_port}"
        yield server.with_options({"strom.http.listen": reader.adapt("localhost:9249")})


def install_kafka_tools(reader):
    """Puts kcat on the reader's PATH, with the launchers that Kafka's distribution has and its Maven artifacts lack."""
    commands = {name: kafka_broker.java_command(f"org.apache.kafka.tools.{main}") for name, main in KAFKA_TOOLS.items()}
    (reader.directory / "bin").mkdir()
    for name, command in {**commands, "kcat": kcat_command()}.items():
        script = reader.directory / "bin" / name
        script.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
        script.chmod(0o755)
