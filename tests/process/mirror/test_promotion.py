"""The promotion of topics and tables: its refusals, the failover, late records, and the life of table.mirror."""

import json

import confluent_kafka as ck
import pytest

from cli import failure, run, scan, strom, write
from dropping import dropped
from group_clients import commit, committed
from harness import poll
from ingest_fixtures import LIMIT_S, repeating
from kafka_clients import alter, refusal
from mirror_fixtures import QUIET_PERIOD, Mirror, mirror_mark
from restoring import ON_DEMAND, restore, storage
from status_api import await_green, await_issue, health, wait_for_health

COLUMNS = ("--column", "k BIGINT", "--column", "v STRING", "--primary-key", "k")


def records(*values, partition=0):
    return [{"value": value, "partition": partition} for value in values]


def is_refused(clients, topic):
    [outcome] = clients.send(topic, records(b"refused"))
    return isinstance(outcome, ck.KafkaError) and outcome.name() == "POLICY_VIOLATION"


def mirrored_topic(source, site, topic, *arguments, partitions=1):
    """Returns the synced mirror of a new topic, whose partition 0 has the records a and b."""
    source.create(topic, partitions)
    source.produce(topic, records(b"a", b"b"))
    mirror = Mirror(site.server, topic).of_topics(source, topic, *arguments)
    mirror.sync()
    return mirror


def mirrored_table(source, site, database):
    """Returns the synced mirror of a new table DATABASE.t with one row."""
    strom(source.server, "database", "create", database)
    strom(source.server, "table", "create", f"{database}.t", *COLUMNS)
    write(source.server, "upsert", f"{database}.t", [{"k": 1, "v": "old"}])
    mirror = Mirror(site.server, database).of_tables(source.server, f"{database}.*")
    mirror.sync()
    return mirror


def is_writable(server, table):
    return run(server, "upsert", table, "--format", "json", stdin='{"k": 2, "v": "new"}\n').returncode == 0


def keys(server, table):
    return sorted(row["k"] for row in scan(server, table))


def health_text(server):
    return "\n".join(issue["message"] for issue in health(server)["issues"])


def await_late(server, phrase):
    poll(lambda: phrase in health_text(server), f"health does not report {phrase}", LIMIT_S, 0.1)
    assert health(server)["status"] == "yellow"


def test_a_promotion_brings_the_last_records_and_offsets_and_can_be_repeated(old_site, new_site, topic):
    with mirrored_topic(old_site, new_site, topic, "--groups", topic, partitions=2) as mirror:
        assert is_refused(new_site, topic)
        assert "promote" in mirror.failure("drop")
        with mirror.frozen_worker():
            old_site.produce(topic, records(b"c", partition=1))
            commit(old_site, topic, topic, {0: 2, 1: 1})
        promoted = mirror.promote(topic)[topic]
        assert (promoted["final_offsets"], promoted["forced"]) == ({"0": 2, "1": 1}, False)
        assert new_site.produce(topic, records(b"d", partition=1)) == [1]
        assert committed(new_site, topic) == {(topic, 0): 2, (topic, 1): 1}
        assert mirror.promote(f"kafka.{topic}")[topic] == promoted
        assert strom(new_site.server, "ingest", "promote", topic, "--all") == f"promoted {topic} at offsets 0:2, 1:1\n"
        assert "is promoted" in mirror.failure("resync", topic)
        assert mirror.run("drop")["warnings"] == []
    assert new_site.values(topic, 1) == [b"c", b"d"]


def test_an_open_transaction_refuses_all_targets_until_it_ends(old_site, new_site, topic):
    idle = f"{topic}idle"
    for name in (topic, idle):
        old_site.create(name)
    producer = old_site.producer({"transactional.id": topic})
    producer.init_transactions(LIMIT_S)
    producer.begin_transaction()
    producer.produce(topic, b"open")
    assert producer.flush(LIMIT_S) == 0
    with Mirror(new_site.server, topic).of_topics(old_site, f"{topic}.*") as mirror:
        error = mirror.failure("promote", "--all")
        assert f"cannot promote {topic}: partition 0 has an open transaction in the source, from offset 0" in error
        assert "Nothing was promoted" in error
        mirror.sync()
        assert is_refused(new_site, idle)
        producer.commit_transaction(LIMIT_S)
        assert mirror.promote("--all")[topic]["final_offsets"] == {"0": 2}
    assert new_site.values(topic) == [b"open"]


def test_a_running_producer_refuses_the_promotion_and_the_mirror_goes_on(old_site, make_site, topic):
    site = make_site({QUIET_PERIOD: "1h"})
    mirror = mirrored_topic(old_site, site, topic)
    producer = old_site.producer()
    with repeating(lambda: (producer.produce(topic, b"more"), producer.flush(LIMIT_S)), 0.1):
        assert "the end of partition 0 moved from offset" in mirror.failure("promote", topic)
    assert "timed out" in mirror.failure("promote", topic, "--max-wait", "1ms")
    mirror.sync()
    assert site.values(topic) == old_site.values(topic)
    assert is_refused(site, topic)


def test_late_records_turn_health_yellow_but_a_source_that_is_shut_down_does_not(make_site):
    source, site = make_site(), make_site()
    mirror = mirrored_topic(source, site, "t")
    mirror.promote("t")
    source.produce("t", records(b"late", b"later"))
    await_late(site.server, "partition 0 offsets 2-3")
    source.server.kill()
    site.server.stop()
    site.server.start()
    await_late(site.server, "partition 0 offsets 2-3")
    assert "accepted the late records" in strom(site.server, "ingest", "promote", "t", "t", "--accept-late")
    mirror.wait_for(lambda status: "source_unwatched" in json.dumps(status["warnings"]))
    wait_for_health(site.server, "green")
    assert site.values("t") == [b"a", b"b"]


def test_a_forced_promotion_needs_no_source_or_worker_and_reports_what_stayed_behind(make_site):
    source, site = make_site(), make_site()
    mirror = mirrored_topic(source, site, "t", partitions=2)
    mirror.pause()
    source.produce("t", records(b"unmirrored"))
    source.server.stop()
    assert "--force" in mirror.failure("promote", "t")
    done = run(site.server, "ingest", "promote", "t", "--all", "--force")
    assert done.stdout.startswith("promoted t by force at offsets 0:2, 1:0; last known lag: 0 records")
    assert "Reset the consumers" in done.stderr
    assert site.produce("t", records(b"new")) == [2]
    source.server.start()
    mirror.run("resume")
    await_late(site.server, "partition 0 offset 2")
    assert "partition 0 offset 2" in mirror.run("drop")["warnings"][0]["message"]
    await_green(site.server)
    assert site.values("t") == [b"a", b"b", b"new"]


def test_a_forced_promotion_leaves_out_a_topic_that_the_mirror_has_refused(old_site, new_site, topic):
    taken = f"{topic}taken"
    old_site.create(topic)
    with Mirror(new_site.server, topic).of_topics(old_site, f"{topic}.*") as mirror:
        for site in (new_site, old_site):
            site.create(taken)
            site.produce(taken, [b"own"])
        assert f"table kafka.{taken} is stopped" in mirror.failure("sync")
        assert f"has no copy of {taken}" in mirror.failure("promote", taken, "--force")
        assert list(mirror.promote("--all", "--force")) == [topic]
        assert f"table kafka.{taken} is stopped" in mirror.failure("sync")


def test_a_worker_that_missed_a_forced_promotion_writes_nothing(old_site, new_site, topic):
    with mirrored_topic(old_site, new_site, topic) as mirror:
        with mirror.frozen_worker():
            old_site.produce(topic, records(b"unmirrored"))
            assert mirror.promote(topic, "--force")[topic]["final_offsets"] == {"0": 2}
        await_late(new_site.server, "partition 0 offset 2")
        assert new_site.produce(topic, records(b"new")) == [2]


@pytest.mark.parametrize("flags", [(), ("--force",)])
def test_a_table_is_promoted_by_its_own_name_and_its_source_is_watched(old_site, new_site, topic, flags):
    table = f"{topic}.t"
    with mirrored_table(old_site, new_site, topic) as mirror:
        assert not is_writable(new_site.server, table)
        assert mirror.promote("t", *flags)[table]["forced"] == bool(flags)
        assert is_writable(new_site.server, table)
        write(old_site.server, "upsert", table, [{"k": 3, "v": "late"}])
        await_late(new_site.server, "bucket 0 offset 1")
    assert keys(new_site.server, table) == [1, 2]


def test_users_can_neither_set_nor_remove_the_mark(old_site, new_site, topic):
    server, table = new_site.server, f"{topic}.t"
    with mirrored_table(old_site, new_site, topic):
        mark = f"table.mirror={mirror_mark(server, table)}"
        assert "strom ingest promote" in failure(server, "table", "alter", table, "--unset", "table.mirror")
        strom(server, "table", "create", f"{topic}.copy", *COLUMNS, "--set", mark)
        assert "cannot be altered" in failure(server, "table", "alter", f"{topic}.copy", "--set", mark)
        assert is_writable(server, f"{topic}.copy")
        assert "table.mirror" not in strom(server, "sql", "--output", "json", f"SHOW CREATE TABLE {table}")
    assert "table.mirror" in failure(server, "table", "create", f"{topic}.other", *COLUMNS, "--set", mark)
    with mirrored_topic(old_site, new_site, topic):
        assert refusal(alter(new_site, topic, {"table.mirror": ""})) == "INVALID_CONFIG"
        assert is_refused(new_site, topic)


def test_a_target_never_stays_without_a_writer(old_site, new_site, topic):
    server, table = new_site.server, f"{topic}.t"
    with mirrored_table(old_site, new_site, topic) as mirror:
        assert "without any writer" in mirror.failure("alter", "--exclude", table)
        strom(server, "table", "drop", table)
        strom(server, "table", "undrop", table)
        assert not is_writable(server, table)
        mirror.run("resume")
        write(old_site.server, "upsert", table, [{"k": 3, "v": "after the undrop"}])
        mirror.sync()
        strom(server, "table", "drop", table)
    strom(server, "table", "undrop", table)
    poll(lambda: is_writable(server, table), "the table stays locked", LIMIT_S)
    assert keys(server, table) == [1, 2, 3]


def test_a_forced_drop_keeps_the_records_and_releases_the_target(old_site, new_site, topic):
    mirror = mirrored_topic(old_site, new_site, topic)
    assert [warning["code"] for warning in mirror.run("drop", "--force")["warnings"]] == ["unpromoted_targets"]
    assert new_site.produce(topic, records(b"c")) == [2]
    assert new_site.values(topic) == [b"a", b"b", b"c"]


def test_a_resync_recreates_a_named_target_by_a_drop_that_can_be_undone(old_site, new_site, topic):
    server, table = new_site.server, f"kafka.{topic}"
    with mirrored_topic(old_site, new_site, topic) as mirror:
        assert "name each one" in mirror.failure("resync")
        old_site.produce(topic, records(b"c"))
        mirror.sync()
        first_id = json.loads(strom(server, "table", "info", table, "--output", "json"))["id"]
        mirror.run("resync", topic)
        old_site.produce(topic, records(b"d"))
        mirror.promote(topic)
        assert new_site.values(topic) == [b"a", b"b", b"c", b"d"]
        strom(server, "table", "drop", table)
        strom(server, "table", "undrop", table, "--id", first_id)
        poll(lambda: mirror_mark(server, table) is None, "the old copy stays locked", LIMIT_S)
        assert [row["value"] for row in scan(server, table)] == [value.hex() for value in (b"a", b"b", b"c")]


@pytest.mark.full
def test_a_resync_gives_a_lake_target_a_new_lake_table(make_site, tmp_path):
    server = make_site({"remote.data.dir": str(tmp_path / "remote")}).server
    strom(server, "table", "create", "t", *COLUMNS)
    write(server, "upsert", "t", [{"k": 1, "v": "old"}])
    mirror = Mirror(server, "copy").of_tables(None, "fluss.t", "--set", "table.datalake.enabled=true")
    mirror.sync()
    strom(server, "lake", "sync", "copy.t")
    mirror.run("resync", "t")
    mirror.promote("t")
    assert is_writable(server, "copy.t")
    strom(server, "lake", "sync", "copy.t")
    assert keys(server, "copy.t") == [1, 2]
    assert len(dropped(server)) == 1


def test_the_plan_lists_settings_and_findings_and_creates_nothing(old_site, new_site, topic):
    taken = f"{topic}taken"
    old_site.create(topic, 3, {"retention.ms": "3600000"})
    for site in (old_site, new_site):
        site.create(taken)
        site.produce(taken, [b"a"])
    create = ("ingest", "create", topic, "--from", f"kafka://{old_site.address}", "--mode", "mirror", "--topics")
    text = strom(new_site.server, *create, topic, "--dry-run")
    assert f"  {topic}: create kafka.{topic} with 3 partitions" in text
    assert "    retention.ms=3600000\n" in text
    done = run(new_site.server, *create, f"{topic}.*", "--dry-run", "--output", "json")
    plan = json.loads(done.stdout)
    assert done.returncode == 1
    assert {target["source"]: target["action"] for target in plan["plan"]} == {topic: "create", taken: "refuse"}
    assert [finding["subject"] for finding in plan["findings"] if finding["blocks"]] == [f"topic {taken}"]
    assert taken in failure(new_site.server, *create, f"{topic}.*")
    assert "not found" in Mirror(new_site.server, topic).failure("status")
    assert not new_site.partitions(topic)


@pytest.mark.parametrize(
    ("flags", "phrase"),
    [
        ("--from kafka://localhost:1 --mode mirror", "needs --topics"),
        ("--from kafka://localhost:1 --mode mirror --topics t --buckets 2", "keep their partitions"),
        ("--from kafka://localhost:1 --mode mirror --topics t --database d", "keep their names"),
        ("--from kafka://localhost:1 --mode mirror --topics t --format json", "--format does not apply to a mirror"),
        ("--from kafka://localhost:1 --topics t --groups g", "--groups requires"),
        ("--mode mirror --topics t", "requires another cluster"),
        ("--from fluss://localhost:1", "needs --tables"),
        ("--from fluss://localhost:1/shop --tables t", "has no path"),
        ("--from fluss://localhost:1 --tables d.t --set table.mirror=x", "sets this option itself"),
        ("--from postgres://localhost:1/d --mode mirror", "without --mode"),
    ],
)
def test_flags_that_do_not_fit_a_mirror_are_refused(new_site, flags, phrase):
    assert phrase in Mirror(new_site.server, "misfit").failure("create", *flags.split())


@pytest.mark.full
@pytest.mark.parametrize("forced", [False, True])
def test_a_restored_mirror_is_paused_and_can_be_promoted(old_site, make_site, tmp_path, topic, forced):
    options = storage(tmp_path) | ON_DEMAND
    original = make_site(options)
    mirrored_topic(old_site, original, topic)
    strom(original.server, "backup", "now")
    original.server.kill()
    assert f"mirror {topic} is restored paused" in restore(original.server)["stderr"]
    original.server.start()
    await_issue(original.server, "ingest_paused", "restored")
    original.await_partitions(topic, 1)
    mirror = Mirror(original.server, topic)
    assert is_refused(original, topic)
    old_site.produce(topic, records(b"c"))
    if not forced:
        mirror.run("resume")
    expected = [b"a", b"b"] if forced else [b"a", b"b", b"c"]
    assert mirror.promote(topic, *["--force"] * forced)[topic]["final_offsets"] == {"0": len(expected)}
    original.produce(topic, records(b"new"))
    assert original.values(topic) == [*expected, b"new"]


@pytest.mark.full
def test_a_topic_of_apache_kafka_is_promoted_after_its_transaction_and_watched(oracle, new_site, topic):
    with mirrored_topic(oracle, new_site, topic) as mirror:
        producer = oracle.producer({"transactional.id": topic})
        producer.init_transactions(LIMIT_S)
        producer.begin_transaction()
        producer.produce(topic, b"aborted")
        assert producer.flush(LIMIT_S) == 0
        assert "open transaction in the source, from offset 2" in mirror.failure("promote", topic)
        producer.abort_transaction(LIMIT_S)
        assert mirror.promote(topic)[topic]["final_offsets"] == {"0": 4}
        assert new_site.produce(topic, records(b"new")) == [4]
        oracle.produce(topic, records(b"late"))
        await_late(new_site.server, "partition 0 offset 4")
    assert new_site.values(topic) == [b"a", b"b", b"new"]
