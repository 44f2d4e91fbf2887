"""Diskless writes when the store leaves a request unanswered, or denies access."""

import threading

import pytest

from cli import failure, scan, strom, write
from diskless_site import DISKLESS
from harness import expect


@pytest.fixture
def site(make_diskless):
    site = make_diskless({"strom.s3.request-timeout": "10min"}, servers=0, error_rate=0).start()
    strom(site, "table", "create", "t", "--column", "k INT", *DISKLESS)
    write(site, "append", "t", [{"k": 1}])
    return site


def test_write_is_acknowledged_while_its_first_requests_hang(site):
    held, released = set(), threading.Event()

    def hold_first(call):
        if (kind := (call.operation, call.subject())) in {("PUT", "wal"), ("GET", "seal")} - held:
            held.add(kind)
            released.wait()

    site.callback(released.set)
    with site.cloud.answering(hold_first):
        write(site, "append", "t", [{"k": 2}])
    assert len(held) == 2
    released.set()
    assert scan(site, "t") == [{"k": 1}, {"k": 2}]


def test_timeout_names_the_error_of_the_store(site):
    with site.cloud.answering(
        lambda call: (403, "<Error><Code>AccessDenied</Code></Error>") if call.subject() == "wal" else None
    ):
        message = failure(site, "append", "t", "--format", "json", "--timeout", "8s", stdin='{"k": 2}')
    expect(message, "AccessDenied")
    write(site, "append", "t", [{"k": 3}])
    assert scan(site, "t") == [{"k": 1}, {"k": 2}, {"k": 3}]
