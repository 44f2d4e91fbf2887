"""Concurrent sessions that increment one row add exactly the counts that they report, also while leaders are killed."""

import concurrent.futures
import json

import pytest

import cli
import sql
from harness import poll


@pytest.mark.parametrize(("sessions", "statements", "kills"), [(4, 25, 1), pytest.param(8, 100, 4, marks=pytest.mark.full)])
def test_increments_add_what_they_report_through_failovers(make_cluster, sessions, statements, kills):
    cluster = make_cluster({"default.replication.factor": "3", "log.replica.min-in-sync-replicas-number": "2"})
    sql.values(cluster, "--write", """CREATE TABLE counter (id INT PRIMARY KEY, n BIGINT) DISTRIBUTED BY (id) INTO 1 BUCKETS;
                                      INSERT INTO counter VALUES (1, 0)""")
    cluster.wait_until_in_sync()

    def value():
        return json.loads(cli.strom(cluster, "lookup", "counter", 1, "--output", "json"))["n"]

    def session():
        # One process runs several statements, but not so many that it could exceed the time limit of cli.run().
        script = "UPDATE counter SET n = n + 1 WHERE id = 1;" * 25
        return [count for _ in range(statements // 25) for (count,) in sql.values(cluster, "--write", script)]

    total, killed_at = sessions * statements, []
    with concurrent.futures.ThreadPoolExecutor(sessions) as pool:
        running = [pool.submit(session) for _ in range(sessions)]
        for kill in range(kills):
            least = max([total * kill // (kills + 1), *killed_at]) + 1
            poll(lambda least=least: value() >= least or all(one.done() for one in running), "nothing is incremented", 240)
            leader, _ = cluster.leader("fluss.counter")
            killed_at.append(value())
            cluster.kill(leader)
            cluster.revive(leader)
            cluster.wait_until_in_sync(120)
        reported = [count for one in running for count in one.result()]
    assert killed_at[0] < total, "no leader was killed while the sessions ran"
    assert reported == [1] * total
    assert value() == total
    changes = sql.values(cluster, """SELECT n FROM "counter$changelog" WHERE _change_type = 'update_after' ORDER BY __offset""")
    assert changes == [(n,) for n in range(1, total + 1)]
    print("killed at", killed_at)
