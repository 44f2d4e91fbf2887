"""psql's commands and its tab completion print what they print on PostgreSQL."""

import contextlib
import os
import pty
import select
import subprocess

import pytest

import postgres
from postgres_programs import PSQL

LIKE_POSTGRES = [
    r"\d", r"\d orders", r"\d+ orders", r'\d "Order-Lines"', r"\d+ every_type", r"\d events", r"\d big_orders", r"\d billing.*",
    r"\d by_customer", r"\d+ orders_pkey", r"\dt", r"\dt *.inv*", r"\dv", r"\di", r"\dn billing", r"\df", r"\ds", r"\dm",
]
# Strom has nothing that these list.
EMPTY = [rf"\d{kind}" for kind in ("f+", "T+", "x", "D", "E", "dp", "y", "P", "Rp", "Rs", "X", "a", "o", "es", "l", "d", "L")]


@pytest.fixture(params=["packaged", pytest.param("newest", marks=pytest.mark.full)])
def psql(request):
    if request.param == "packaged":
        return PSQL
    if (newest := postgres.install_newest()) is None:
        pytest.skip("the newest psql needs micromamba")
    return [newest.root / "bin/psql", "--no-psqlrc"]


def running(psql, *commands):
    return [*psql, "--set=ON_ERROR_STOP=1", "--set=HIDE_TABLEAM=on", *(f"--command={command}" for command in commands)]


def test_tables_views_and_indexes_are_described_as_in_postgres(shops, psql):
    lines = shops.same_output(running(psql, *LIKE_POSTGRES))
    assert '    "by_customer" btree (customer, status)' in lines
    assert '    "Order-Lines_pkey" PRIMARY KEY, btree (line, "order")' in lines
    assert any(line.endswith("| With the customer's tax") for line in lines)


def test_databases_users_rights_and_definitions_are_listed(shops, psql):
    def rows(command):
        return [line.split("|") for line in shops.strom.output([*running(psql, command), "-At"]).splitlines()]

    assert [row[:3] for row in rows(r"\l+")] == [[name, "strom", "UTF8"] for name in ("billing", "fluss", "shop")]
    assert [row[0] for row in rows(r"\dn+")] == ["billing", "fluss", "shop"]
    roles = {row[0]: row[1] for row in rows(r"\du+")}
    assert (roles["admin"], roles["strom"]) == ("Superuser", "")
    assert rows(r"\dp orders") == [["shop", "orders", "table", "strom=r/strom", "", ""]]
    assert [row[1] for row in rows(r"\d+")] == ["Order-Lines", "big_orders", "events", "every_type", "orders"]
    definition = " SELECT id, total, placed FROM orders WHERE total > 30"
    assert rows(r"\sv big_orders") == [["CREATE OR REPLACE VIEW shop.big_orders AS"], [definition]]
    assert definition in shops.strom.output(running(psql, r"\d+ big_orders"))
    assert rows(r"\dconfig timezone") == [["TimeZone", "Asia/Kolkata"]]
    assert "shop" in shops.strom.output(running(psql, r"\conninfo"))
    assert shops.strom.output([*running(psql, *EMPTY), "-At"]) == ""


def test_a_missing_table_is_reported_as_in_postgres(shops, psql):
    for command in (r"\d nothing", r"\sv nothing"):
        own, expected = (
            subprocess.run(running(psql, command), env=shop.environment(), capture_output=True, text=True, check=False)
            for shop in (shops.strom, shops.oracle)
        )
        assert (own.returncode, own.stderr) == (expected.returncode, expected.stderr) and "nothing" in own.stderr


@contextlib.contextmanager
def interactive(shop, psql):
    """Yields a function that types a line at the next prompt, and returns what psql prints before the one after it."""
    terminal, child = pty.openpty()
    command = [*psql, "-At", "--pset=pager=off", "--set=PROMPT1=<ready>", "--set=HISTFILE=/dev/null"]
    with subprocess.Popen(command, stdin=child, stdout=child, stderr=child, env=shop.environment() | {"TERM": "dumb"}) as process:
        os.close(child)

        def enter(keys):
            os.write(terminal, keys.encode())
            printed = b""
            while b"\n<ready>" not in printed:
                assert select.select([terminal], [], [], 120)[0], printed
                printed += os.read(terminal, 65536)
            return printed.decode().splitlines()[1:-1]

        try:
            enter("")
            yield enter
        finally:
            process.kill()
            os.close(terminal)


def test_the_tab_key_completes_tables_schemas_and_columns(shops, psql):
    with interactive(shops.strom, psql) as enter:
        assert enter("SELECT count(*) FROM even\t;\n") == ["2500"]
        assert enter("SELECT count(*) FROM bil\tinv\t;\n") == ["0"]
        assert enter("SELECT count(*) FROM orders WHERE cus\t= 1;\n") == ["2"]
        assert enter("\\di by_\t\n") == ["shop|by_customer|index|strom|orders"]
