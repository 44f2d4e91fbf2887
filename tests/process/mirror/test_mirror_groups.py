"""A mirror copies the offsets of consumer groups from a second Strom, until they move."""

import shutil
import signal

import confluent_kafka as ck
import pytest
from confluent_kafka.admin import AclBindingFilter

import cli
import secured
from group_clients import committed, group_info, group_list
from group_wire import GroupWire
from harness import expect, poll
from kafka_acls import rule
from kafka_clients import LIMIT_S, result
from mirror_fixtures import Mirror, start_site
from mirrored_groups import (
    GROUP_OPTIONS,
    group_states,
    join_and_leave,
    metadata_of,
    numbered,
    offset_of,
    read_and_commit,
    run_remedy,
    set_offset,
    warning_of,
)
from open_transactions import Job
from restoring import ON_DEMAND, restore, storage
from server import Server
from status_api import await_issue

PROTOCOLS = ["classic", "consumer"]


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("old")) as server:
        yield start_site(server.with_options(GROUP_OPTIONS))


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("new")) as server:
        yield start_site(server.with_options(GROUP_OPTIONS))


@pytest.fixture
def mirror(new, topic):
    with Mirror(new.server, topic) as made:
        yield made


def fill(clients, topic, count=100, partitions=1):
    clients.create(topic, partitions)
    clients.produce(topic, numbered(0, count, partitions))


def start(mirror, source, topic):
    """Selects the topics and the groups whose names start with `topic`."""
    return mirror.of_topics(source, f"{topic}.*", "--groups", f"{topic}.*")


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_group_moves_without_a_lost_or_repeated_record(old, new, mirror, topic, protocol):
    fill(old, topic, 300, partitions=3)
    read = read_and_commit(old, topic, topic, 50, protocol)
    start(mirror, old, topic).sync()
    read += read_and_commit(old, topic, topic, 120, protocol)
    mirror.signal_worker(signal.SIGKILL)
    assert group_states(mirror.sync()) == {topic: "copied"}
    assert committed(new, topic) == committed(old, topic)
    assert group_info(new.server, topic)["copied_in"] == topic
    read += read_and_commit(new, topic, topic, 130, protocol)
    assert sorted(read) == list(range(300))
    status = mirror.sync()
    assert (group_states(status), status["warnings"]) == ({topic: "moved"}, [])
    assert set(committed(new, topic).values()) == {100}
    assert group_info(new.server, topic)["moved_in"] == topic


def test_commits_resets_and_deletions_are_followed(old, new, mirror, topic):
    fill(old, topic)
    gone = f"{topic} gone"
    for group in (topic, gone, f"other-{topic}"):
        set_offset(old, group, topic, 40, "stream time")
    start(mirror, old, topic).sync()
    assert (offset_of(new, topic, topic), metadata_of(new, topic, topic)) == (40, "stream time")
    assert f"other-{topic}" not in group_list(new.server)
    set_offset(old, topic, topic, 60, "later")
    poll(lambda: offset_of(new, topic, topic) == 60, "no round copies the commit", LIMIT_S, 0.1)
    mirror.pause()
    set_offset(old, topic, topic, 10)
    result(old.admin.delete_consumer_groups([gone]))
    mirror.run("resume")
    mirror.sync()
    assert (offset_of(new, topic, topic), metadata_of(new, topic, topic)) == (10, "")
    assert gone not in group_list(new.server)


def commit_in_transaction(clients, group, topic, offset):
    job = Job(clients, name=group)
    job.producer.begin_transaction()
    with clients.consumer(group) as consumer:
        offsets = [ck.TopicPartition(topic, 0, offset)]
        job.producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), LIMIT_S)
    return job


def test_each_local_use_ends_the_copying_in_its_topic_until_the_printed_remedy(old, new, mirror, topic):
    other, table = f"{topic}-other", f"kafka.{topic}"
    uses = {
        "classic": lambda group: join_and_leave(new, group, topic, "classic"),
        "consumer": lambda group: join_and_leave(new, group, topic, "consumer"),
        "commit": lambda group: set_offset(new, group, topic, 11),
        "transaction": lambda group: commit_in_transaction(new, group, topic, 11).commit(),
        "scan": lambda group: cli.scan(new.server, table, "--group", group, "--limit", 1),
        "user's reset": lambda group: cli.strom(new.server, "group", "reset", group, "--table", table, "--to", 11),
    }
    groups = {f"{topic} {name}": use for name, use in uses.items()}

    def commit_all(offset):
        for group in groups:
            set_offset(old, group, topic, offset)
            set_offset(old, group, other, offset)

    fill(old, topic)
    fill(old, other)
    commit_all(10)
    start(mirror, old, topic).sync()
    for group, use in groups.items():
        use(group)
    assert group_states(mirror.sync()) == dict.fromkeys(groups, "moved")
    commit_all(30)
    status = mirror.sync()
    assert [offset_of(new, group, topic) for group in groups] == [10, 10, 11, 11, 11, 11]
    assert {offset_of(new, group, other) for group in groups} == {30}
    assert group_states(status) == dict.fromkeys(groups, "active-on-both")
    await_issue(new.server, "ingest_source", "still commits in the source")
    expect(cli.strom(new.server, "ingest", "status", topic), f"{topic} scan: active-on-both: no longer copied in topic {topic}")
    for entry in status["mirror"]["groups"]["groups"]:
        run_remedy(new.server, entry["detail"])
    status = mirror.sync()
    assert {offset_of(new, group, topic) for group in groups} == {30}
    assert (group_states(status), status["warnings"]) == (dict.fromkeys(groups, "copied"), [])


def test_a_group_that_commits_on_both_sides_turns_health_yellow_after_the_last_promotion(old, new, mirror, topic):
    fill(old, topic)
    set_offset(old, topic, topic, 10)
    start(mirror, old, topic).promote(topic)
    cli.strom(new.server, "group", "reset", topic, "--table", f"kafka.{topic}", "--to", 11)
    assert group_states(mirror.sync()) == {topic: "moved"}
    set_offset(old, topic, topic, 30)
    mirror.sync()
    await_issue(new.server, "ingest_source", f"group {topic} has moved", "still commits in the source")


def test_a_sync_waits_for_a_clamped_offset_and_warns_of_a_group_that_does_not(old, new, mirror, topic):
    early, invalid = f"{topic}-early", f"{topic}-invalid"
    fill(old, topic, 10)
    job = Job(old, name=topic).begin(topic, b"10")
    old.produce(topic, numbered(11, 20))
    for group, offset in ((topic, 15), (early, 15), (invalid, 5000)):
        set_offset(old, group, topic, offset, "state")
    start(mirror, old, topic).wait_for(lambda status: status["mirror"]["groups"] and status["mirror"]["groups"]["behind"] == 3)
    poll(lambda: offset_of(new, early, topic) == offset_of(new, topic, topic) == 10, "the offset is not clamped", LIMIT_S, 0.1)
    assert not metadata_of(new, topic, topic)
    expect(mirror.failure("sync", "--max-wait", "1s"), "timed out")
    join_and_leave(new, early, topic, "classic")
    job.commit()
    synced = cli.run(new.server, "ingest", "sync", topic)
    assert synced.returncode == 0, synced.stderr
    expect(synced.stderr, f"group {early} moved here 5 offsets before", f"group {invalid} has an offset past the source's end")
    assert (offset_of(new, topic, topic), metadata_of(new, topic, topic)) == (15, "state")
    assert offset_of(new, invalid, topic) == new.offsets(topic)[1]


def test_after_the_promotion_offsets_stop_at_the_final_ones_and_are_not_deleted(old, new, mirror, topic):
    fill(old, topic)
    set_offset(old, topic, topic, 10)
    start(mirror, old, topic).sync()
    set_offset(old, topic, topic, 20)
    mirror.promote(topic)
    assert offset_of(new, topic, topic) == 20
    new.produce(topic, numbered(100, 150))
    old.produce(topic, numbered(100, 110))
    set_offset(old, topic, topic, 110)
    mirror.sync()
    assert offset_of(new, topic, topic) == 100
    result(old.admin.delete_consumer_groups([topic]))
    mirror.sync()
    assert offset_of(new, topic, topic) == 100


def test_a_recreated_topic_keeps_its_offsets_until_its_resync(old, new, mirror, topic):
    lost = f"{topic}-lost"
    fill(old, topic)
    set_offset(old, topic, topic, 80)
    set_offset(old, lost, topic, 80)
    start(mirror, old, topic).sync()
    with mirror.frozen_worker():
        result(old.admin.delete_topics([topic]))
        poll(lambda: not old.partitions(topic), "the topic still exists", LIMIT_S)
        fill(old, topic, 20)
        set_offset(old, topic, topic, 5)
    stopped = mirror.wait_for(lambda status: status["tables"][0]["state"] == "stopped")
    mirror.wait_for(lambda status: status["mirror"]["groups"]["synced"] != stopped["mirror"]["groups"]["synced"])
    assert (offset_of(new, topic, topic), offset_of(new, lost, topic)) == (80, 80)
    mirror.run("resync", topic)
    mirror.sync()
    assert (offset_of(new, topic, topic), offset_of(new, lost, topic)) == (5, None)


def test_a_dry_run_lists_the_groups_and_what_would_not_carry_over(old, new, mirror, topic):
    other, exists = f"other-{topic}", f"{topic}-exists"
    for name in (topic, other):
        fill(old, name, 10)
        set_offset(old, topic, name, 5)
    set_offset(old, exists, topic, 5)
    set_offset(old, other, topic, 5)
    new.create(topic)
    set_offset(new, exists, topic, 0)
    flags = ["--from", f"kafka://{old.address}", "--topics", topic, "--mode", "mirror"]
    plan = mirror.run("create", *flags, "--groups", f"{topic}.*", "--dry-run")
    assert [(group["id"], group["action"], group["topics"]) for group in plan["groups"]] == [
        (topic, "copy", [topic]),
        (exists, "skip", []),
    ]
    findings = {finding["code"]: finding for finding in plan["findings"]}
    assert other in findings["group_other_topics"]["message"]
    assert "groups_not_selected" in findings
    assert findings["group_exists"]["subject"] == f"group {exists}"
    assert topic not in group_list(new.server)
    expect(mirror.failure("create", *flags, "--groups", "("), "invalid --groups")

    expect(cli.run(new.server, "ingest", "create", topic, *flags).stderr, "no offsets of consumer groups are copied")
    assert mirror.sync()["mirror"]["groups"] is None
    mirror.run("alter", "--groups", f"{topic}.*")
    assert exists in warning_of(mirror.sync(), "group_not_copied")["message"]
    assert (offset_of(new, topic, topic), offset_of(new, exists, topic)) == (5, 0)
    run_remedy(new.server, findings["group_exists"]["remedy"])
    mirror.sync()
    assert offset_of(new, exists, topic) == 5
    set_offset(new, exists, topic, 7)
    assert "group delete" not in cli.run(new.server, "ingest", "alter", topic, "--groups", f"{topic}.*|other").stderr


@pytest.mark.full
def test_two_mirrors_copy_the_offsets_of_one_group(old, new, mirror, topic):
    other = f"{topic}-other"
    for name in (topic, other):
        fill(old, name)
        set_offset(old, topic, name, 10)
    mirror.of_topics(old, topic, "--groups", topic).sync()
    assert read_and_commit(new, topic, topic, 5) == list(range(10, 15))
    with Mirror(new.server, f"{topic}2").of_topics(old, other, "--groups", topic) as second:
        assert (group_states(second.sync()), group_states(mirror.sync())) == ({topic: "copied"}, {topic: "moved"})
        assert committed(new, topic) == {(topic, 0): 15, (other, 0): 10}


@pytest.mark.full
def test_offsets_stay_while_the_source_is_down_and_follow_once_it_is_back(make_site, new, mirror, topic):
    old = make_site(GROUP_OPTIONS)
    fill(old, topic)
    set_offset(old, topic, topic, 10)
    start(mirror, old, topic).sync()
    old.server.kill()
    mirror.wait_for(lambda status: warning_of(status, "group_listing_failed") or status["error"])
    assert offset_of(new, topic, topic) == 10
    old.server.start()
    cli.strom(old.server, "group", "reset", topic, "--to", 20)
    assert mirror.sync()["worker_failures"] == 0
    assert offset_of(new, topic, topic) == 20


@pytest.mark.full
def test_a_hanging_transaction_fails_a_sync_but_holds_up_no_other_group(old, new, mirror, topic):
    hangs = f"{topic}-hangs"
    fill(old, topic)
    set_offset(old, hangs, topic, 10)
    set_offset(old, topic, topic, 20)
    job = commit_in_transaction(old, hangs, topic, 50)
    expect(start(mirror, old, topic).failure("sync"), f"may still change the offset of group {hangs}")
    assert group_states(mirror.status()) == {hangs: "behind", topic: "copied"}
    assert (offset_of(new, hangs, topic), offset_of(new, topic, topic)) == (10, 20)
    job.commit()
    mirror.sync()
    assert offset_of(new, hangs, topic) == 50


@pytest.mark.parametrize("source", ["guarded_strom", "guarded_kafka"])
@pytest.mark.full
def test_groups_that_the_login_may_not_describe_are_reported(request, source, new, mirror, topic, tmp_path):
    guarded = request.getfixturevalue(source)
    fill(guarded.root, topic)
    set_offset(guarded.root, topic, topic, 10)
    describes = rule("alice", "describe", "group", topic)
    guarded.grant(rule("alice", "read", "topic", topic), rule("alice", "describe_configs", "topic", topic))
    (tmp_path / "password").write_text(secured.password("alice"))
    flags = ["--from", f"kafka://alice@{guarded.kafka_address}", "--password-file", tmp_path / "password"]
    flags += ["--kafka-property", "security.protocol=SASL_PLAINTEXT", "--topics", topic, "--mode", "mirror", "--groups", ".*"]
    assert {"groups_none", "groups_of_login"} <= {finding["code"] for finding in mirror.run("create", *flags)["findings"]}
    expect(cli.run(new.server, "ingest", "sync", topic).stderr, "no consumer group matches", "DESCRIBE")
    guarded.grant(describes)
    mirror.sync()
    assert offset_of(new, topic, topic) == 10
    result(guarded.root.admin.delete_acls([AclBindingFilter("group", topic, "literal", None, None, "any", "any")]))
    poll(lambda: describes not in guarded.rules(), "the rule remains", LIMIT_S)
    expect(mirror.failure("sync"), f"group {topic} is not copied: the login may not describe it", "Grant the login DESCRIBE")
    await_issue(new.server, "ingest_source", f"group {topic} is not copied")
    assert offset_of(new, topic, topic) == 10


@pytest.mark.full
def test_copies_expire_only_once_the_source_has_lost_them_after_the_promotion(old, make_site, topic):
    new = make_site(GROUP_OPTIONS | {"strom.group.offset-retention": "1s", "strom.group.buckets": 1})

    def outlive_a_local_group():
        set_offset(new, "local", topic, 1)
        poll(lambda: "local" not in group_list(new.server), "no group expires", LIMIT_S, 0.2)

    fill(old, topic)
    set_offset(old, topic, topic, 10)
    mirror = start(Mirror(new.server, topic), old, topic)
    mirror.sync()
    mirror.pause()
    outlive_a_local_group()
    outlive_a_local_group()
    assert offset_of(new, topic, topic) == 10
    mirror.promote(topic, "--force")
    poll(lambda: topic not in group_list(new.server), "the copy never expires", LIMIT_S, 0.2)


@pytest.mark.full
def test_the_moved_mark_survives_a_crash_and_a_restore(old, make_site, topic, tmp_path):
    new, stays = make_site(GROUP_OPTIONS | storage(tmp_path) | ON_DEMAND), f"{topic}-stays"
    fill(old, topic)
    mirror = start(Mirror(new.server, topic), old, topic)

    def commit_both(offset):
        for group in (topic, stays):
            set_offset(old, group, topic, offset)
        mirror.sync()
        new.reconnect()
        return offset_of(new, topic, topic), offset_of(new, stays, topic)

    assert commit_both(10) == (10, 10)
    join_and_leave(new, topic, topic, "consumer")
    new.server.kill()
    new.server.start()
    assert commit_both(20) == (10, 20)
    cli.strom(new.server, "backup", "now")
    new.server.kill()
    shutil.rmtree(new.server.directory / "data")
    restore(new.server)
    new.server.start()
    mirror.run("resume")
    assert commit_both(30) == (10, 30)


@pytest.mark.full
@pytest.mark.parametrize("side", ["source", "target"])
def test_offsets_are_copied_after_a_failover_of_their_coordinator(kafka_cluster, make_site, topic, side):
    cluster, single = kafka_cluster.server, make_site(GROUP_OPTIONS)
    old, new = (kafka_cluster, single) if side == "source" else (single, kafka_cluster)
    moved = f"{topic}-moved"
    fill(old, topic)
    for group in (topic, moved):
        set_offset(old, group, topic, 10)
    mirror = start(Mirror(new.server, topic), old, topic)
    mirror.sync()
    cli.strom(new.server, "group", "reset", moved, "--to", 5)
    for offset, group in ((20, topic), (30, moved)):
        victim = cluster.tablets[group_info(cluster, group)["coordinator"]]
        victim.kill()
        cluster.start(victim)
        for each in (topic, moved):
            cli.strom(old.server, "group", "reset", each, "--to", offset)
        mirror.sync()
        assert [group_info(new.server, each)["offsets"][0]["offset"] for each in (topic, moved)] == [offset, 5]
    assert mirror.status()["worker_failures"] == 0


@pytest.mark.full
def test_thousands_of_groups_are_synced_and_leave_the_status_small(make_site, topic):
    old, new, count = make_site(GROUP_OPTIONS), make_site(GROUP_OPTIONS), 3000
    fill(old, topic)
    with GroupWire(old.address) as wire:
        wire.await_coordinator(topic)
        for number in range(count):
            assert wire.commit(f"{topic}-{number}", topic, number % 100) == 0
    groups = start(Mirror(new.server, topic), old, topic).sync()["mirror"]["groups"]
    assert (groups["copied"], len(groups["groups"])) == (count, 100)
    lags = {name: group["lag"] for name, group in group_list(new.server).items()}
    assert lags == {f"{topic}-{number}": 100 - number % 100 for number in range(count)}


def test_a_sync_of_some_topics_or_groups_ignores_a_topic_that_has_stopped(old, new, mirror, topic):
    kept, lost = f"{topic}-kept", f"{topic}-lost"
    for name in (kept, lost):
        fill(old, name)
        set_offset(old, name, name, 10)
    start(mirror, old, topic).sync()
    result(old.admin.delete_topics([lost]))
    fill(old, lost, 5)
    set_offset(old, lost, lost, 3)
    assert "recreated" in mirror.failure("sync")
    old.produce(kept, numbered(100, 120))
    set_offset(old, kept, kept, 115)
    assert cli.strom(new.server, "ingest", "sync", mirror.name, "--group", kept).endswith(f"in sync: group {kept}\n")
    assert committed(new, kept) == committed(old, kept)
    set_offset(old, kept, kept, 120)
    mirror.run("sync", kept)
    assert committed(new, kept) == committed(old, kept)
    expect(mirror.failure("sync", kept, lost), "recreated", "resync")
    expect(mirror.failure("sync", "--group", lost), f"has offsets in topic {lost}, which is stopped")
    expect(mirror.failure("sync", "--group", f"{topic}-absent"), "the source has no group")
    fill(old, f"other-{topic}")
    set_offset(old, f"{topic}-elsewhere", f"other-{topic}", 10)
    expect(mirror.failure("sync", "--group", f"{topic}-elsewhere"), "only in topics that the pipeline does not mirror")
    expect(mirror.failure("sync", "absent"), "has no topic 'absent'")
