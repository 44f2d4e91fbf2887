"""A restore leaves no Kafka transaction open, shows no aborted record, and needs no operator to get there."""

import shutil

import pytest
from confluent_kafka import TopicPartition

from cli import strom
from copy_restores import SITE, restore_table, take_copy
from harness import expect, poll
from kafka_clients import LIMIT_S, error_of
from open_transactions import Job, committed_values, open_transactions
from restoring import ON_DEMAND, restore, storage, wait_until_green

KINDS = ["replicated", pytest.param("object", marks=pytest.mark.full)]


def fill(listener, kind):
    """Returns a job whose open transaction holds a plain record back."""
    listener.create("orders", config={"table.storage": kind})
    job = Job(listener)
    job.begin("orders", b"aborted").abort()
    job.begin("orders", b"committed").commit()
    job.begin("orders", b"open")
    listener.produce("orders", [b"later"])
    return job


def await_values(listener, topic, expected):
    poll(lambda: b"later" in listener.values(topic), "a transaction hangs", LIMIT_S)
    assert committed_values(listener, topic) == expected


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("checkpoint", [True, pytest.param(False, marks=pytest.mark.full)])
def test_a_transaction_whose_abort_is_lost_stays_aborted(make_listener, tmp_path, kind, checkpoint):
    listener = make_listener({**storage(tmp_path), **ON_DEMAND})
    server = listener.server
    job = fill(listener, kind)
    with listener.consumer("readers") as consumer:
        job.producer.send_offsets_to_transaction([TopicPartition("orders", 0, 3)], consumer.consumer_group_metadata(), LIMIT_S)
    [before] = open_transactions(server)
    strom(server, "backup", "now")
    job.abort()
    job.begin("orders", b"unfinished")
    server.kill()
    shutil.rmtree(server.directory / "data")
    if not checkpoint:
        server.with_options({"strom.backup.dir": ""})
    report = restore(server)
    assert "__strom.transactions" in {table["table"] for table in report["tables"]}
    expect(report["stderr"], "transactions that were open are aborted")
    server.start()

    await_values(listener, "orders", [b"committed", b"later"])
    assert error_of(job.commit).fatal()
    with listener.consumer("readers") as consumer:
        assert consumer.committed([TopicPartition("orders", 0)], LIMIT_S)[0].offset < 0
    assert open_transactions(server) == []
    successor = Job(listener).begin("orders", b"next")
    assert open_transactions(server)[0]["producer_id"] > before["producer_id"]
    successor.commit()
    poll(lambda: b"next" in listener.values("orders"), "the unfinished transaction hangs", LIMIT_S / 2)
    assert committed_values(listener, "orders") == [b"committed", b"later", b"next"]
    wait_until_green(server)


@pytest.mark.parametrize("kind", KINDS)
def test_a_topic_from_a_copy_has_no_open_transaction(make_listener, tmp_path, kind):
    listener = make_listener({**storage(tmp_path), **SITE})
    job = fill(listener, kind)
    take_copy(listener.server, tmp_path / "vault")
    restore_table(listener.server, "kafka.orders", tmp_path / "vault", "--as", "kafka.old")
    await_values(listener, "old", [b"committed", b"later"])
    job.commit()
    assert committed_values(listener, "orders") == [b"committed", b"open", b"later"]
    assert committed_values(listener, "old") == [b"committed", b"later"]
