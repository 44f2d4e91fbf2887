"""With table.kv.ttl.hide-expired, all reads of a lake table agree with lookups. Without it, a query by key warns."""

import pytest

import cli
import sql
from application_api import call, table_url
from cut_tables import NAMES, interfaces, write
from indexed import await_complete
from key_interfaces import in_worker, listeners
from lake import FORMATS, create_lake_table, lake_options, sync
from server import Server

HIDE = "table.kv.ttl.hide-expired"
NEVER = 2**42
WARNING = f"set {HIDE}=true"


@pytest.fixture(scope="module", params=[FORMATS[0], pytest.param(FORMATS[1], marks=pytest.mark.full)])
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("expired")
    options = (
        listeners()
        | {"strom.http.writes": "true", "strom.http.sql.write": "true"}
        | lake_options(request.param, directory / "lake")
    )
    with Server(directory).with_options(options) as server, interfaces(server.start()) as made:
        yield made


def make_sessions(site, hides):
    """The keys 1 and 2 are in the lake, and 3 and 4 only in the changelog. The odd ones have expired."""
    table = next(NAMES)
    properties = {"table.kv.ttl": "1d", "table.kv.ttl.time-column": "seen", "table.index.by_usr": "usr", HIDE: str(hides).lower()}
    create_lake_table(site.target, table, ["k BIGINT", "usr BIGINT", "seen BIGINT"], "--primary-key", "k", properties=properties)
    rows = [{"k": k, "usr": 7, "seen": 1 if k % 2 else NEVER} for k in (1, 2, 3, 4)]
    cli.write(site.target, "upsert", table, rows[:2])
    sync(site.target, table)
    cli.write(site.target, "upsert", table, rows[2:])
    await_complete(site.target, table)
    return table


def keys(site, source):
    return [k for (k,) in sql.values(site.target, f"SELECT k FROM {source} ORDER BY k")]


def test_lookups_queries_and_scans_agree(site):
    table = make_sessions(site, hides=True)
    found = call(site.api, table_url(table, "/lookup"), {"keys": [1, 2, 3, 4]})["rows"]
    assert [row and row["k"] for row in found] == [None, 2, None, 4]
    assert sorted(row["k"] for row in cli.scan(site.target, table)) == [2, 4]
    conditions = {"k = 1": [], "k = 3": [], "k = 2": [2], "k IN (1, 2, 3, 4)": [2, 4], "usr = 7": [2, 4], "seen > 0": [2, 4]}
    for run in site:
        for condition, expected in conditions.items():
            text = f"SELECT k FROM {table} WHERE {condition} ORDER BY k"
            assert run(text) == run(in_worker(text)) == [(k,) for k in expected], (run.__name__, condition)
        assert run(f"SELECT count(*) FROM {table}") == [(2,)]
        assert run(f"SELECT k FROM {table} ORDER BY k LIMIT 1") == [(2,)]
        assert run(f"SELECT count(*) FROM {table} a JOIN {table} b USING (usr)") == [(4,)]
        assert run(f'SELECT k FROM "{table}$lake" ORDER BY k') == [(1,), (2,)]
    assert "Lookup in" in site.connection.execute(f"EXPLAIN SELECT usr FROM {table} WHERE k = 1").fetchone()[0]
    sync(site.target, table)
    assert (keys(site, table), keys(site, f'"{table}$lake"')) == ([2, 4], [1, 2, 3, 4])


def changed_rows(site, text):
    return call(site.api, "/api/v2/sql", {"sql": text})["changed_rows"]


def test_updates_and_deletes_by_key_leave_expired_rows_to_the_lake(site):
    table = make_sessions(site, hides=True)
    assert [changed_rows(site, f"UPDATE {table} SET usr = 8 WHERE {one}") for one in ("k = 1", "usr = 7")] == [0, 2]
    call(site.api, table_url(table, "/rows/delete"), [{"k": 1}, {"k": 2}])
    assert [run(f"SELECT k, usr FROM {table} WHERE k IN (1, 2, 3, 4)") for run in site] == [[(4, 8)]] * 5
    sync(site.target, table)
    assert (keys(site, table), keys(site, f'"{table}$lake"')) == ([4], [1, 3, 4])


def test_a_delete_that_cannot_change_the_lake_sees_what_a_query_sees(site):
    table = make_sessions(site, hides=True)
    assert changed_rows(site, f"DELETE FROM {table} WHERE k - 1 IN (SELECT k FROM {table})") == 0
    assert changed_rows(site, f"DELETE FROM {table} WHERE k * k < 10") == 1
    sync(site.target, table)
    assert (keys(site, table), keys(site, f'"{table}$lake"')) == ([4], [1, 3, 4])


def test_a_delete_by_constants_also_erases_expired_rows(site):
    table = make_sessions(site, hides=True)
    assert changed_rows(site, f"DELETE FROM {table} WHERE k IN (1, 2)") == 2
    sync(site.target, table)
    assert (keys(site, table), keys(site, f'"{table}$lake"')) == ([4], [3, 4])
    write(site.target, f"TRUNCATE {table}")
    sync(site.target, table)
    assert keys(site, table) == keys(site, f'"{table}$lake"') == []


def test_without_the_option_a_query_by_key_warns(site):
    table, notices = make_sessions(site, hides=False), []
    site.connection.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    for condition, expected, warns in [("k = 1", [1], True), ("usr = 7", [1, 2, 3, 4], True), ("seen > 0", [1, 2, 3, 4], False)]:
        text = f"SELECT k FROM {table} WHERE {condition} ORDER BY k"
        notices.clear()
        assert all(run(text) == [(k,) for k in expected] for run in site)
        shell = cli.run(site.target, "sql", text).stderr
        said = [
            shell,
            notices,
            site.api.sql(text)[1].get("warnings"),
            call(site.api, "/api/v2/sql", {"sql": text}).get("warnings"),
        ]
        assert [str(one).count(WARNING) for one in said] == [int(warns)] * 4, (condition, said)


def test_a_dropped_partition_is_hidden_too_and_an_overwrite_copies_no_expired_row(site):
    table = next(NAMES)
    write(site.target, f"""CREATE TABLE {table} (p STRING, k BIGINT, seen BIGINT, PRIMARY KEY (p, k)) PARTITIONED BY (p)
                               WITH ('table.datalake.enabled' = 'true', 'table.kv.ttl' = '1d',
                                     'table.kv.ttl.time-column' = 'seen', '{HIDE}' = 'true');
                           INSERT INTO {table} VALUES ('a', 1, 1), ('a', 2, {NEVER}), ('b', 4, {NEVER})""")
    sync(site.target, table)
    warning = cli.run(site.target, "sql", "--write", f"ALTER TABLE {table} DROP PARTITION (p = 'b')").stderr
    assert "the lake keeps 1 row" in warning and "still return" not in warning
    assert [run(f"SELECT k FROM {table} WHERE p IN ('a', 'b') AND k IN (1, 2, 4)") for run in site] == [[(2,)]] * 5
    assert (keys(site, table), keys(site, f'"{table}$lake"')) == ([2], [1, 2, 4])
    cli.strom(site.target, "sql", "--write", f"INSERT OVERWRITE {table} SELECT p, k + 10, {NEVER} FROM {table}")
    assert keys(site, table) == [12]


def test_the_option_takes_effect_at_once(site):
    table = make_sessions(site, hides=False)
    for value, expected in [("true", []), ("false", [(1,)])]:
        cli.strom(site.target, "table", "alter", table, "--set", f"{HIDE}={value}")
        assert [run(f"SELECT k FROM {table} WHERE k = 1") for run in site] == [expected] * 5
