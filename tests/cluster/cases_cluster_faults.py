"""Three servers with three replicas, two of which must be in sync, and writers that go on through every fault: what was
acknowledged is there once and in order, for readers and on every server (INV-1 to INV-5). Traffic looks after that."""
import random
import struct
import time

import wire
from cases_crash import SEED
from cases_kv import PAIR
from cases_limits import small_disk, use_up
from cluster import GIVEN_UP_S, REPLICATED, SAFE, Cluster
from harness import case, poll, scaled
from rows import Table
from stores import STORE
from traffic import Caller, Reader, Traffic, Writer
from way import RETRIABLE, Way, to

# How long a bucket may be without a leader: after the session of one that died has ended; when a server is stopped.
DEAD_LEADER_S, STOPPED_LEADER_S = 5, 1
LOOKUP_S = 10  # the longest time to an answer while servers restart
STALL_S = 10  # what stands still for so long waits for itself


def expect_pause(traffic, since, limit_s, after):
    pause = traffic.longest_pause(since)
    print(f"     {pause:.2f} s without an acknowledgement after {after}", flush=True)
    assert pause < limit_s, f"{pause:.1f} s without an acknowledgement after {after}, expected {limit_s} s at most"


@case()
def wrong_logs_are_found(_):
    """What the cases below rely on can fail: a log that lacks a batch, or has one twice, in another place, or of nobody."""
    way = Way(None, "db.t")
    writer = Writer(way, 0, 7)
    writer.sent = [wire.indexed_batch([(place, "x")], 7, place) for place in range(4)]
    writer.offsets = {place: place for place in range(4)}
    strange = wire.indexed_batch([(0, "x")], 8, 0)

    def is_right(*batches):
        reader = Reader(way, 0, [writer])
        try:
            reader.take(b"".join(struct.pack("<q", offset) + batch[8:] for offset, batch in enumerate(batches)))
            reader.compare()
            return True
        except AssertionError:
            return False

    first, second, third, last = writer.sent
    assert is_right(first, second, third, last)
    for wrong in ((first, second, third), (first, third, last), (first, third, second, last), (first, second, second, third, last),
                  (first, second, third, last, last), (first, second, strange, third, last)):
        assert not is_right(*wrong), [wire.Batch(batch).sequence for batch in wrong]


@case(limit_s=scaled(150, 3600))
def d1_d2_d40_servers_crash(directory):
    """kill -9 of two servers, one after the other, so that the last one is alone and takes no rows; then of all three at once.
    They come back in any order, with the rows that were acknowledged, and all are in sync again."""
    print(f"     STROM_CRASH_SEED={SEED}", flush=True)
    chance = random.Random(SEED)
    with Cluster(directory, **SAFE) as cluster, Traffic(cluster) as traffic:
        for turn in range(scaled(2, 50)):
            servers = chance.sample(cluster.tablet_servers(), 3)
            if turn % 2 == 0:
                crash_in_turn(cluster, traffic, *servers[:2])
            else:
                for name in servers:
                    cluster.kill(name)
            back = time.monotonic()
            for name in chance.sample(sorted(cluster.commands), len(cluster.commands)):
                cluster.revive(name)
            traffic.longest_pause(back)
            cluster.wait_until_in_sync()


def crash_in_turn(cluster, traffic, first, second):
    begin = time.monotonic()
    cluster.kill(first)
    expect_pause(traffic, begin, GIVEN_UP_S + DEAD_LEADER_S, "a crash")
    cluster.kill(second)
    poll(lambda: (health := cluster.health()) and health.in_sync == health.led == traffic.buckets, "the last server does not lead")


@case(limit_s=scaled(120, 1800))
def a_paused_leader(directory):
    """A leader that stood still for longer than its session acknowledges nothing more, though it can't know yet that another
    leads; what it takes in then is in no log."""
    with Cluster(directory, **SAFE) as cluster, Traffic(cluster) as traffic:
        for _ in range(scaled(1, 50)):
            leader, port = cluster.leader(traffic.table)
            with wire.Client(port, timeout=20) as client:
                begin = time.monotonic()
                cluster.pause(leader)
                client.send(wire.PRODUCE_LOG, wire.produce_body(traffic.table_id, wire.indexed_batch([(0, "late")])))
                expect_pause(traffic, begin, GIVEN_UP_S + DEAD_LEADER_S, "a pause")
                cluster.resume(leader)
                try:
                    offset = wire.base_offset(wire.answer(client.receive()))
                    raise AssertionError(f"{leader} has acknowledged offset {offset}, though another leads")
                except wire.ServerError as error:
                    assert error.code in RETRIABLE, error
            cluster.wait_until_in_sync()


@case(limit_s=scaled(120, 3600))
def d24_d45_d64_a_rolling_restart(directory):
    """The servers are stopped and started one after the other while rows are written and looked up. No client gets an error
    that ends its work, none waits for long, and all replicas are in sync again before the next server stops."""
    with Cluster(directory, **SAFE) as cluster, Traffic(cluster, writers=scaled(6, 64)) as traffic:
        with cluster.client() as client:
            table = Table(client, "db.rows", PAIR, key=["k"], buckets=3, properties=REPLICATED, wait=False)
        callers = []
        for bucket in range(3):
            way, row = Way(cluster, "db.rows", bucket), (bucket, "x")
            way.ask(to(table, Table.put, [row], bucket))
            callers.append(traffic.add(Caller(way, to(table, Table.lookup, [(bucket,)], bucket), [row])))
        for _ in range(scaled(1, 20)):
            for name in cluster.tablet_servers():
                begin = time.monotonic()
                cluster.end(name)
                expect_pause(traffic, begin, STOPPED_LEADER_S, "a stop")
                cluster.revive(name)
                cluster.wait_until_in_sync()
        longest = max(caller.longest for caller in callers)
        print(f"     {longest:.2f} s to an answer to a lookup at most", flush=True)
        assert longest < LOOKUP_S, longest


@case(limit_s=scaled(120, 900))
def d27_leaders_change(directory):
    """Servers get other buckets to lead again and again, while rows are written and read: no part of them waits for another that
    waits for it. With a binary of the preset `tsan` in STROM_BIN, locks that are taken in two orders are found, too."""
    print(f"     STROM_CRASH_SEED={SEED}", flush=True)
    chance = random.Random(SEED)
    with Cluster(directory, **SAFE) as cluster, Traffic(cluster) as traffic:
        cluster.wait_until_in_sync()
        end, longest = time.monotonic() + scaled(5, 600), 0
        while time.monotonic() < end:
            begin = time.monotonic()
            for bucket in range(traffic.buckets):
                cluster.ask("elect", traffic.table, str(bucket), "--leader", str(chance.randrange(3)))
            longest = max(longest, traffic.longest_pause(begin))
        print(f"     {longest:.2f} s without an acknowledgement at most", flush=True)
        assert longest < STALL_S, longest


@case(limit_s=scaled(150, 3600))
def without_coordinator_and_the_metadata_store(directory):
    """Rows are written and read while either is away. A server that dies without a coordinator is replaced when there is one."""
    print(f"     STROM_CRASH_SEED={SEED}", flush=True)
    chance = random.Random(SEED)
    with Cluster(directory, **SAFE) as cluster, Traffic(cluster) as traffic:
        for _ in range(scaled(1, 30)):
            begin = time.monotonic()
            cluster.kill(STORE)
            expect_pause(traffic, begin, STOPPED_LEADER_S, "the end of the metadata store")
            cluster.revive(STORE)
            begin = time.monotonic()
            cluster.kill("coordinator")
            expect_pause(traffic, begin, STOPPED_LEADER_S, "the end of the coordinator")
            dead = chance.choice(cluster.tablet_servers())
            cluster.kill(dead)
            cluster.revive("coordinator")
            traffic.longest_pause(begin)
            cluster.revive(dead)
            cluster.wait_until_in_sync()


@case(limit_s=150)
def a_full_disk(directory):
    """When one server has no room left, others lead its buckets, and all goes on. With room again it is started anew, and gets
    what it has missed."""
    with small_disk(directory, 32) as disk:
        cluster = Cluster(directory, **SAFE)
        (disk / "data").mkdir()
        (cluster.home / "tablet-2").mkdir(parents=True)
        (cluster.home / "tablet-2/data").symlink_to(disk / "data")
        with cluster, Traffic(cluster) as traffic:
            begin = time.monotonic()
            ballast = use_up(disk)
            poll(lambda: "No space left on device" in cluster.log("tablet-2"), "the disk does not get full")
            expect_pause(traffic, begin, GIVEN_UP_S + DEAD_LEADER_S, "the end of a disk")
            cluster.kill("tablet-2")
            ballast.unlink()
            cluster.revive("tablet-2")
            traffic.longest_pause(time.monotonic())
            cluster.wait_until_in_sync()
