"""Consumer groups move from Apache Kafka with real consumers, and its other kinds of groups are told apart."""

import os
import signal
import struct
import subprocess

import pytest

from group_clients import committed
from group_wire import GroupWire
from harness import poll
from kafka_broker import POMS, compiled_command, write_properties
from kafka_clients import LIMIT_S
from kafka_programs import java4_command
from kafka_transactions import array, settled, text
from mirror_fixtures import Mirror
from mirrored_groups import GROUP_OPTIONS, group_states, metadata_of, numbered, read_and_commit, set_offset

pytestmark = pytest.mark.full

SHARE_GROUP_HEARTBEAT = 76


def read_with_java(clients, group, topic, count, protocol):
    command = [*java4_command(), clients.address, topic, "read", group, str(count)]
    output = subprocess.check_output(command, env=os.environ | {"GROUP_PROTOCOL": protocol}, text=True, timeout=300)
    return [int(line) for line in output.split()]


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.parametrize("read", [read_and_commit, read_with_java])
def test_a_group_moves_from_kafka_without_a_lost_or_repeated_record(oracle, make_site, topic, read, protocol):
    new = make_site(GROUP_OPTIONS)
    oracle.create(topic)
    oracle.produce(topic, numbered(0, 100))
    numbers = read_and_commit(oracle, topic, topic, 10, protocol)
    mirror = Mirror(new.server, topic).of_topics(oracle, topic, "--groups", topic)
    mirror.signal_worker(signal.SIGKILL)
    mirror.sync()
    numbers += read(oracle, topic, topic, 50, protocol)
    oracle.produce(topic, numbered(100, 150))
    mirror.signal_worker(signal.SIGKILL)
    assert group_states(mirror.sync()) == {topic: "copied"}
    numbers += read(new, topic, topic, 40, protocol)
    mirror.signal_worker(signal.SIGKILL)
    mirror.promote(topic)
    new.produce(topic, numbered(150, 200))
    numbers += read_and_commit(new, topic, topic, 100, protocol)
    assert numbers == list(range(200))
    assert committed(oracle, topic) == {(topic, 0): 60}
    with GroupWire(oracle.address) as wire:
        assert not [group for group in wire.groups() if "strom" in group]


def join_share_group(clients, group, topic):
    body = text(group) + text("member") + struct.pack(">i", 0) + text(None) + array([text(topic)])
    with GroupWire(clients.address) as wire:
        wire.await_coordinator(group)
        assert settled(lambda: wire.ask(SHARE_GROUP_HEARTBEAT, 1, body).number("h"), int) == 0


def test_groups_of_the_streams_protocol_are_copied_and_share_groups_are_reported(oracle, make_site, topic, tmp_path):
    new, streams, share, flink = make_site(GROUP_OPTIONS), f"{topic}-streams", f"{topic}-share", f"{topic}-flink"
    for name in (topic, streams):
        oracle.create(name)
    oracle.produce(topic, numbered(0, 10))
    set_offset(oracle, flink, topic, 3)
    join_share_group(oracle, share, topic)
    settings = write_properties(tmp_path / "streams.properties", {"group.protocol": "streams"})
    program = POMS / "StreamsCount.java"
    command = compiled_command(program, oracle.address, topic, streams, tmp_path / "state", settings, pom="streams")
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as application:
        try:
            poll(lambda: committed(oracle, streams).get((topic, 0)) == 10, "Streams has not committed", 5 * LIMIT_S, 0.5)
        finally:
            application.kill()
    with GroupWire(oracle.address) as wire:
        assert [wire.groups()[group][2].lower() for group in (streams, share)] == ["streams", "share"]

    mirror = Mirror(new.server, topic)
    flags = ["--from", f"kafka://{oracle.address}", "--topics", topic, "--mode", "mirror", "--groups", f"{topic}.*"]
    plan = mirror.run("create", *flags)
    assert {group["id"]: (group["type"], group["action"]) for group in plan["groups"]} == {
        flink: ("offsets", "copy"),
        share: ("streams-or-share", "skip"),
        streams: ("streams", "copy"),
    }
    subjects = {finding["code"]: finding["subject"] for finding in plan["findings"]}
    assert (subjects["share_group"], subjects["streams_protocol"]) == (f"group {share}", f"group {streams}")
    assert group_states(mirror.sync()) == {flink: "copied", streams: "copied"}
    assert committed(new, flink) == {(topic, 0): 3}
    assert committed(new, streams) == {(topic, 0): 10}
    assert metadata_of(new, streams, topic) == metadata_of(oracle, streams, topic) != ""
