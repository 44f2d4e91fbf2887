"""Consumer groups without a Kafka listener: `strom scan --group`, `strom group`, and the places that show lag."""

import json
import re
import shutil
import subprocess

import pytest

from cli import failure, run, scan, strom, write
from group_clients import group_info, group_list
from harness import poll
from http_api import ANY_PORT, Api
from restoring import ON_DEMAND, restore, storage
from secured import SECURED, User, UserApi, start
from server import BINARY, Server

GROUP = 'daily/"report" ü'


def append(target, numbers, table="events"):
    write(target, "append", table, [{"n": number} for number in numbers])


def fill(target, numbers, buckets=1):
    strom(target, "table", "create", "events", "--column", "n INT", "--buckets", buckets)
    append(target, numbers)


def read(target, *arguments, table="events"):
    return [row["n"] for row in scan(target, table, "--group", GROUP, *arguments)]


def reset(target, *arguments):
    changes = json.loads(strom(target, "group", "reset", GROUP, "--output", "json", *arguments))["offsets"]
    return [(change["old_offset"], change["new_offset"]) for change in changes]


def test_scans_continue_exactly_where_a_limit_or_filter_left_off(server):
    fill(server, range(10))
    append(server, range(10, 20))
    assert read(server, "--limit", 3) == [0, 1, 2]
    assert read(server, "--where", "n IN (5, 8, 9, 12)", "--limit", 2) == [5, 8]
    assert read(server, "--limit", 1) == [9]
    assert read(server, "--limit", 4, "--from", "latest") == [10, 11, 12, 13]
    server.kill()
    server.start()
    assert read(server) == list(range(14, 20))
    assert read(server) == []


def test_limited_scans_of_many_buckets_return_each_row_once(server):
    fill(server, [0], buckets=3)
    for first in range(1, 31, 5):
        append(server, range(first, first + 5))
    assert sorted(number for _ in range(5) for number in read(server, "--limit", 7)) == list(range(31))


def test_a_new_partition_is_read_from_its_start(server):
    strom(server, "table", "create", "days", "--column", "n INT", "--column", "day STRING", "--partition-by", "day")
    write(server, "append", "days", [{"n": 1, "day": "monday"}])
    assert read(server, "--from", "latest", table="days") == []
    write(server, "append", "days", [{"n": 2, "day": "monday"}, {"n": 3, "day": "tuesday"}])
    assert sorted(read(server, "--from", "latest", table="days")) == [2, 3]
    strom(server, "partition", "drop", "days", "day=monday")
    assert {offset["partition"] for offset in group_info(server, GROUP)["offsets"]} == {"tuesday"}


def test_a_changelog_is_resumed_and_other_scans_are_refused(server):
    strom(server, "table", "create", "keyed", "--column", "k INT", "--column", "n INT", "--primary-key", "k")
    write(server, "upsert", "keyed", [{"k": 1, "n": 1}])
    assert read(server, "--changelog", table="keyed") == [1]
    write(server, "upsert", "keyed", [{"k": 1, "n": 2}])
    assert read(server, "--changelog", table="keyed") == [1, 2]
    assert "add --changelog" in failure(server, "scan", "keyed", "--group", GROUP)
    assert "cannot be combined" in failure(server, "scan", "keyed", "--group", GROUP, "--changelog", "--last", 1)
    assert "invalid group ID" in failure(server, "scan", "keyed", "--group", "g" * 32768, "--changelog")


def test_a_following_scan_commits_and_stops_when_its_offsets_are_moved(server):
    fill(server, range(3))
    assert read(server, "--limit", 1) == [0]
    command = [BINARY, "scan", "events", "--group", GROUP, "--follow", "--server", f"localhost:{server.port}"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as following:
        try:
            poll(lambda: group_info(server, GROUP)["lag"] == 0, "the scan has not committed")
            reset(server, "--to", "earliest")
            append(server, [3])
            assert "another reader or a reset" in following.communicate(timeout=120)[1]
        finally:
            following.kill()
    assert read(server) == [0, 1, 2, 3]


def test_offsets_are_reset_and_deleted(server):
    fill(server, range(10))
    assert group_list(server) == {}
    assert "not found" in failure(server, "group", "reset", GROUP, "--to", "latest")
    assert reset(server, "--table", "events", "--to", 4) == [(None, 4)]
    assert reset(server, "--to", "latest", "--dry-run") == [(4, 10)]
    assert reset(server, "--to=-3") == [(4, 7)]
    assert "has the offsets 0 to 10" in failure(server, "group", "reset", GROUP, "--to", 11)
    assert "has no bucket 5" in failure(server, "group", "reset", GROUP, "--to", 0, "--bucket", 5)
    assert read(server) == [7, 8, 9]
    assert reset(server, "--to", "2001-01-01T00:00:00Z") == [(10, 0)]
    notes = [run(server, "group", "delete", GROUP, "--table", "events") for _ in range(2)]
    assert [(done.returncode, done.stdout) for done in notes] == [(0, "")] * 2
    assert ["nothing to delete" in done.stderr for done in notes] == [False, True]
    assert group_info(server, GROUP)["offsets"] == []
    strom(server, "group", "delete", GROUP)
    assert "not found" in failure(server, "group", "delete", GROUP)
    strom(server, "group", "delete", GROUP, "--if-exists")


def test_a_recreated_table_inherits_no_offsets(server):
    fill(server, range(3))
    assert read(server) == [0, 1, 2]
    strom(server, "table", "drop", "events")
    fill(server, range(3, 8))
    assert read(server) == [3, 4, 5, 6, 7]


def test_offsets_are_restored_from_a_backup(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    fill(server, range(10))
    assert read(server, "--limit", 4) == [0, 1, 2, 3]
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    assert {table["table"] for table in restore(server)["tables"]} == {"__strom.consumer_groups", "fluss.events"}
    server.start()
    assert read(server) == list(range(4, 10))


def test_lag_is_shown_by_the_command_the_api_and_the_metrics(make_server):
    server = make_server(ANY_PORT).start()
    fill(server, range(10))
    read(server, "--limit", 4)
    assert (group_list(server)[GROUP]["lag"], group_info(server, GROUP)["offsets"][0]["log_end"]) == (6, 10)
    api = Api(server)
    assert [(group["id"], group["lag"]) for group in api.get("groups", search="REPORT")["groups"]] == [(GROUP, "6")]
    assert [(offset["offset"], offset["lag"]) for offset in api.get("group", id=GROUP)["offsets"]] == [("4", "6")]
    assert api.get("group", id="other")["group"] is None
    label = re.escape(GROUP.replace('"', '\\"'))
    series = rf'^fluss_tabletserver_group_lag{{database="fluss",group="{label}",server_id="\d+",table="events"}} 6$'
    poll(lambda: re.search(series, api.request("GET", "/metrics")[2].decode(), re.M), "the lag is not exported", 60, 0.2)


def test_clients_can_read_the_internal_table_but_not_change_it(server):
    table = "__strom.consumer_groups"
    assert "is internal" in failure(server, "database", "create", "__strom")
    fill(server, range(3))
    read(server)
    [row] = scan(server, table)
    assert (row["group_id"], row["committed_offset"]) == (GROUP, 3)
    assert "is internal" in failure(server, "upsert", table, "--format", "json", stdin=json.dumps(row))
    assert "internal" in failure(server, "table", "drop", table)
    assert "internal" in failure(server, "table", "create", "__strom.mine", "--column", "n INT")
    assert "internal" in failure(server, "table", "alter", table, "--set", "table.datalake.enabled=true")
    strom(server, "table", "alter", table, "--set", "table.log.ttl=1h")


def test_each_command_needs_its_permission_on_the_group_and_the_table(tmp_path):
    with Server(tmp_path) as server:
        start(server.with_options(SECURED))
        admin, alice = User(server, "admin"), User(server, "alice")
        for table in ["open", "closed"]:
            admin.fill(table, [{"k": 1, "v": "a"}])
            for group in ["mine", "theirs"]:
                admin.strom("group", "reset", group, "--table", table, "--to", "earliest")
        admin.grant("alice", "read", "--table", "fluss.open")
        assert "not authorized" in alice.failure("scan", "open", "--group", "mine")
        admin.grant("alice", "read", "--group", "mine")
        assert alice.rows("scan", "open", "--group", "mine") == [{"k": 1, "v": "a"}]
        assert "not authorized" in alice.failure("group", "reset", "mine", "--table", "closed", "--to", "latest")
        assert "not authorized" in alice.failure("group", "delete", "mine")
        assert "not authorized" in alice.failure("group", "info", "theirs")
        assert "closed" not in alice.strom("group", "info", "mine")
        [listed] = UserApi(server, "alice").get("groups")["groups"]
        assert (listed["id"], [table["table"] for table in listed["tables"]]) == ("mine", ["open"])


@pytest.mark.full
def test_a_scan_resumes_after_its_coordinator_was_killed(make_cluster):
    cluster = make_cluster({"default.replication.factor": 3})
    fill(cluster, range(10), buckets=3)
    first = read(cluster, "--limit", 4)
    cluster.kill(f"tablet-{group_info(cluster, GROUP)['coordinator']}")
    poll(lambda: run(cluster, "group", "info", GROUP).returncode == 0, "the group has no coordinator", 120)
    assert sorted(first + read(cluster)) == list(range(10))
