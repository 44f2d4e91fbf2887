"""Malformed, oversized and slow clients of the port get an error within its limits, and other sessions go on."""

import pathlib
import re
import resource
import struct

import psycopg
import pytest

from harness import poll
from port_site import PortSite
from postgres_port import SYNC, RawClient, bind, execute, failure, parse, query, startup

LIMITS = {
    "strom.postgres.max-connections": 4,
    "strom.postgres.login-timeout": "3s",
    "strom.postgres.io-timeout": "1s",
    "strom.postgres.max-message-size": "1mb",
    "strom.postgres.memory": "8mb",
    "strom.sql.max-workers": 1,
}
WIDE_AND_ENDLESS = "SELECT repeat('x', 1000) FROM range(1000000000000000)"


@pytest.fixture(scope="module")
def running_site(tmp_path_factory):
    with PortSite(tmp_path_factory.mktemp("server"), LIMITS) as made:
        yield made


@pytest.fixture
def site(running_site):
    """One session is open throughout each test, and must still work after it."""
    poll(lambda: running_site.metric("sessions") == 0, "earlier sessions have not ended")
    with running_site.connect() as bystander:
        yield running_site
        assert bystander.execute("SELECT name FROM items WHERE id = 1").fetchall() == [("tea",)]


@pytest.mark.parametrize(
    ("sent", "sqlstate", "text"),
    [
        (b"?", "08P01", "invalid frontend message type 63"),
        (b"Q\0\0\0\3", "08P01", "invalid message length 3"),
        (b"Q\xff\xff\xff\xff", "08P01", "invalid message length -1"),
        (b"Q\x7f\xff\xff\xff", "54000", "strom.postgres.max-message-size"),
        (b"Q\0\0", "08P01", "strom.postgres.io-timeout"),
        (query("SELECT 1")[:-1], "08P01", "strom.postgres.io-timeout"),
    ],
    ids=["type", "short", "negative", "oversized", "half_a_header", "half_a_body"],
)
def test_an_invalid_or_unfinished_message_ends_the_session(site, sent, sqlstate, text):
    with site.raw() as client:
        found = client.send(sent).fatal()
        assert found[0] == sqlstate and text in found[1]


def test_a_driver_that_is_still_sending_learns_of_the_size_limit(site):
    with site.connect() as connection:
        text = "SELECT id FROM items WHERE name = %s"
        assert connection.execute(text, ["x" * 900_000]).fetchall() == []
        assert "strom.postgres.max-message-size" in failure(connection, text, "x" * 3_000_000)[1]


def test_a_login_is_bounded_in_size_and_time(site):
    with RawClient(site.port) as large, RawClient(site.port) as silent, RawClient(site.port) as slow:
        assert "at most 10000 bytes" in large.send(struct.pack("!I", 10_001)).fatal()[1]
        slow.send(startup(user="ann")[:-1])
        assert all("strom.postgres.login-timeout" in client.fatal()[1] for client in (silent, slow))


def test_the_session_limit_leaves_room_for_cancel_requests(site):
    with site.raw() as busy, site.raw(), site.raw() as last:
        with pytest.raises(psycopg.OperationalError, match=r"strom\.postgres\.max-connections"):
            site.connect()
        site.start_endless(busy)
        busy.cancel()
        assert busy.exchange()[-2:] == ["E ERROR 57014", "Z I"]
        last.socket.close()
        poll(lambda: site.metric("sessions") == 3, "the closed session is still counted")
        site.connect().close()


def test_a_session_has_a_quarter_of_the_memory_and_gets_it_back(site):
    statements = [parse(f"SET a.b = '{'x' * 100_000}'", f"s{n}") for n in range(8)]
    with site.raw() as client:
        assert client.exchange(*statements, SYNC)[-3:] == ["1", "E ERROR 53200", "Z I"]
        client.exchange(query("DEALLOCATE ALL"))
        assert client.exchange(*statements[:4], SYNC) == ["1"] * 4 + ["Z I"]


def test_a_client_that_pauses_past_its_statement_timeout_loses_its_session_and_its_worker(site):
    with site.raw() as stalled, site.connect() as other:
        before = site.metric("terminated_sessions_total")
        stalled.exchange(query("SET statement_timeout = '2s'"))
        # A statement may time out before it has filled the socket's buffers.
        stalled.send(query(WIDE_AND_ENDLESS) * 20).receive()
        assert other.execute("SELECT name FROM items WHERE id = 2").fetchall() == [("cup",)]
        poll(lambda: site.metric("sessions") == 2, "the session has not ended", limit_s=60)
        assert other.execute("SELECT count(*) FROM items").fetchall() == [(3,)]
        assert site.metric("terminated_sessions_total") == before + 1
        assert "C" not in {kind for kind, _ in stalled.until()}


def test_idle_sessions_end_at_their_own_timeouts(site):
    with site.raw() as idle, site.raw() as in_transaction:
        idle.exchange(query("SET idle_session_timeout = 50"))
        in_transaction.exchange(query("SET idle_in_transaction_session_timeout = 50; BEGIN"))
        assert (idle.fatal()[0], in_transaction.fatal()[0]) == ("57P05", "25P03")


@pytest.mark.full
def test_a_suspended_portal_expires_with_an_error_instead_of_a_short_result(tmp_path):
    options = {"strom.postgres.statement-timeout": "10s", "strom.sql.max-workers": 1, "strom.sql.spool-size": "0b"}
    with PortSite(tmp_path, options) as site, site.raw() as client, site.raw() as clock:
        client.exchange(query("SET statement_timeout = 0; BEGIN"))
        assert client.exchange(parse(WIDE_AND_ENDLESS), bind(), execute(rows=1), SYNC)[-2:] == ["s", "Z T"]
        clock.exchange(query("SET idle_session_timeout = '10s'"))
        clock.fatal()
        assert client.exchange(execute(), SYNC)[-2:] == ["E ERROR 57014", "Z E"]


def test_a_thousand_idle_sessions_need_under_50_mb_and_silent_clients_lock_nobody_out(tmp_path):
    def resident_bytes():
        status = pathlib.Path(f"/proc/{site.server.process.pid}/status").read_text()
        return int(re.search(r"RssAnon:\s+(\d+) kB", status)[1]) * 1024

    large = query("SELECT name FROM items WHERE id = 1" + " " * 60_000)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with PortSite(tmp_path, {"strom.postgres.login-timeout": "5min", "strom.security.login.max-pending": 20}) as site:
        before = resident_bytes()
        for _ in range(1000):
            assert site.raw().exchange(large)[1] == "D [b'tea']"
        print("bytes per idle session:", (resident_bytes() - before) // 1000)
        assert resident_bytes() - before < 50_000_000
        silent = [site.enter_context(RawClient(site.port)) for _ in range(20)]
        assert site.raw().exchange(query("SELECT 1"))[1] == "D [b'1']"
        assert silent[0].fatal()[0] == "53300"
