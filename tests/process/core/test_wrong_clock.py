"""A clock that was ahead leaves commit timestamps in order, and health reports them until it has caught up."""

import time

import wire
from short_writers import HOUR_MS, set_clock
from status_api import await_green, await_issue


def test_future_commit_timestamps_are_reported_and_searches_skip_no_row(make_server, tmp_path):
    now = int(1000 * time.time())
    server = make_server(set_clock(tmp_path, now)).start()
    with server.client() as client:
        table = client.new_table("fluss.t")

        def append_at(clock):
            set_clock(tmp_path, clock)
            client.produce(table, wire.indexed_batch([(1, "a")]))

        for clock in (now, now + HOUR_MS, now + 1000):
            append_at(clock)
        await_issue(server, "timestamps_ahead", "3599 s", "fluss.t")
        assert client.offset(table, wire.BY_TIME, timestamp=now + 1000) == 1
        append_at(now + HOUR_MS + 1)
        await_green(server)
        assert [batch.timestamp - now for batch in client.read(table)] == [0, HOUR_MS, HOUR_MS, HOUR_MS + 1]
