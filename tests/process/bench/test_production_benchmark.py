"""The production benchmark's schedule, its relay and its reading of a JVM's compilers, without any server."""

import argparse
import contextlib
import itertools
import json
import os
import pathlib
import random
import signal
import socket
import sys
import threading
import time
import types

import pytest

from server import ROOT

sys.path.append(str(ROOT / "tests/bench"))

import comparison
import host
import paired
import production
from distant_store import DistantStore

SIDES = {side: side for side in paired.SIDES}


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setattr(comparison, "RESULTS", tmp_path)
    monkeypatch.setattr(host, "bare_loop_ms", lambda: 1)
    return comparison.Run("made-up", argparse.Namespace(baseline=None, write=False, rounds=8, warm_up=5))


def test_a_failure_or_a_timeout_loses_no_other_results(run):
    cleaned = []

    def measure(part, name, run_slice=lambda _: {"cost": 1}):
        part.measure(comparison.Workload(name, run_slice), SIDES, 1)

    def failing_workload(part, _):
        measure(part, "wrong", lambda _: 1 / 0)
        measure(part, "after")

    def failing_setup(_, stack):
        stack.callback(cleaned.append, "setup")
        raise OSError

    def overdue(part, stack):
        stack.callback(cleaned.append, "overdue")
        measure(part, "before")
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 0
        measure(part, "hanging", lambda _: signal.raise_signal(signal.SIGALRM))
        measure(part, "never")

    parts = {"first": failing_workload, "setup": failing_setup, "overdue": overdue, "last": lambda part, _: measure(part, "last")}
    failures = production.run_parts(run, {name: (part, 1) for name, part in parts.items()}, 100, 10)
    assert failures == ["wrong", "setup", "overdue"]
    assert list(json.loads(run.file.read_text())["workloads"]) == ["after", "before", "last"]
    assert cleaned == ["setup", "overdue"]


@pytest.mark.parametrize(
    ("shares", "budget_s", "steady", "pairs"),
    [([0.5, 0.01], 1000, True, 8), ([0.5] * 5, 1000, False, 8), ([0.5], 0, False, 6), ([0.01] + [0.1] * 8, 1000, False, 8)],
)
def test_a_row_is_marked_unless_the_peer_became_and_stayed_warm(run, monkeypatch, shares, budget_s, steady, pairs):
    left = iter(shares)
    monkeypatch.setattr(host, "with_jit_share", lambda _, work: work() | {"jit_share": next(left, 0)})
    run.measure(comparison.Workload("work", lambda _: {"cost": 1}, warm_up=True), SIDES, jvms=[1], budget_s=budget_s)
    found = run.results["workloads"]["work"]
    assert (found["steady"], len(found["samples"][paired.PEER])) == (steady, pairs)


def test_only_compiler_threads_count_as_compilation():
    clock, readings = host.JitClock([os.getpid()]), []
    with pytest.raises(LookupError, match="no JIT compiler thread"):
        clock.cpu_s()

    def compile_methods():
        pathlib.Path("/proc/thread-self/comm").write_text("C2 CompilerThread0")
        while time.thread_time() < 0.03:
            pass
        readings.extend([time.thread_time(), clock.cpu_s(), time.thread_time()])

    thread = threading.Thread(target=compile_methods)
    thread.start()
    thread.join()
    assert readings[0] / 2 < readings[1] <= readings[2] and readings[1] <= clock.cpu_s() < time.process_time() / 2


@pytest.mark.parametrize("seed", range(5))
def test_the_relay_passes_every_byte_and_delays_each_request_once(seed):
    chosen = random.Random(seed)
    bodies = [chosen.randbytes(size) + b"\r\n\r\n" * bool(size) for size in chosen.sample([0, 0, 1, 5000, 3 << 20], 5)]
    heads = [f"PUT /{'x' * chosen.randrange(9000)} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n".encode() for body in bodies]
    sent = b"".join(head + body for head, body in zip(heads, bodies, strict=True))

    def echo():
        with contextlib.suppress(OSError), listener.accept()[0] as connection:
            while data := connection.recv(1 << 20):
                connection.sendall(data)

    def send():
        cuts = [0, *sorted([len(heads[0]) - 2, *chosen.sample(range(len(sent)), 50)]), len(sent)]
        for begin, end in itertools.pairwise(cuts):
            client.sendall(sent[begin:end])

    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        DistantStore(types.SimpleNamespace(port=listener.getsockname()[1]), 0.001) as store,
        socket.create_connection(("127.0.0.1", store.port), 60) as client,
        client.makefile("rb") as responses,
    ):
        for work in (echo, send):
            threading.Thread(target=work, daemon=True).start()
        assert responses.read(len(sent)) == sent
        assert len(store.arrivals) == len(bodies)
