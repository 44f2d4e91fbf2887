"""Measures the machine beside a benchmark, so that its results record the conditions in which they were taken."""

import contextlib
import os
import pathlib
import platform
import re
import socket
import threading
import time
import zlib

PROBE_PIECE, PROBE_PIECES = 1 << 16, 256
TICK_S = 0.001


def machine():
    lines = pathlib.Path("/proc/cpuinfo").read_text().splitlines()
    cpu = next((line.split(": ")[1] for line in lines if line.startswith("model name")), platform.machine())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return f"{os.cpu_count()} × {cpu}, {memory:.0f} GiB of memory, Linux {platform.release()}"


def counters():
    """Returns seconds since boot: in total, stolen by the hypervisor per core, and with a task waiting for a core.

    The last is None on a kernel without pressure stall information.
    """
    steal = int(pathlib.Path("/proc/stat").read_text().split(maxsplit=9)[8]) / os.sysconf("SC_CLK_TCK") / os.cpu_count()
    pressure = None
    with contextlib.suppress(OSError):
        pressure = int(pathlib.Path("/proc/pressure/cpu").read_text().split("total=")[1].split()[0]) / 1e6
    return time.monotonic(), steal, pressure


def since(before):
    """Returns the seconds since that call of counters(), and the shares of steal time and CPU pressure in them."""
    seconds, steal, pressure = (None if then is None else now - then for now, then in zip(counters(), before, strict=True))
    return {"seconds": seconds, "steal": steal / seconds, "cpu_pressure": None if pressure is None else pressure / seconds}


def bare_loop_ms():
    """Returns the CPU time of fixed work: sending, receiving and checksumming 16 MiB. It follows the host's speed."""
    piece = bytearray(PROBE_PIECE)
    sender, receiver = socket.socketpair()
    with sender, receiver:
        before = time.thread_time()
        for _ in range(PROBE_PIECES):
            sender.sendall(piece)
            receiver.recv_into(piece, PROBE_PIECE, socket.MSG_WAITALL)
            zlib.crc32(piece)
        return 1000 * (time.thread_time() - before)


def cpu_s(pids):
    """Returns the CPU time of all threads of these processes since their start, to the nanosecond."""
    # This is the clock that clock_getcpuclockid(3) returns.
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


def take_peak_mib(pid):
    """Returns the highest resident memory since the last call."""
    peak = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
    return peak


class JitClock:
    """Reads the CPU time of HotSpot's compiler threads in these processes. A thread that has ended keeps its last reading."""

    def __init__(self, pids):
        self.pids, self.nanoseconds = pids, {}

    def cpu_s(self):
        for pid in self.pids:
            for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if (thread / "comm").read_bytes().startswith((b"C1 Compiler", b"C2 Compiler")):
                        self.nanoseconds[thread] = int((thread / "schedstat").read_text().split()[0])
        if self.pids and not self.nanoseconds:
            raise LookupError(f"no JIT compiler thread found in the processes {self.pids}; expected HotSpot JVMs")
        return sum(self.nanoseconds.values()) / 1e9


def with_jit_share(pids, work):
    """Returns the figures of work(), and as `jit_share` the compilers' share of these JVMs' CPU time meanwhile."""
    clock = JitClock(pids)
    jit_before, before = clock.cpu_s(), cpu_s(pids)
    figures = work()
    return figures | {"jit_share": (clock.cpu_s() - jit_before) / max(cpu_s(pids) - before, 1e-9)}


def with_timer(work):
    """Returns the figures of work(), and as `timer_p99_ms` how late a 1 ms timer fired meanwhile, which no server can beat."""
    delays, done = [], threading.Event()

    def tick():
        while not delays or not done.is_set():
            due = time.monotonic() + TICK_S
            time.sleep(TICK_S)
            delays.append(time.monotonic() - due)

    thread = threading.Thread(target=tick)
    thread.start()
    try:
        figures = work()
    finally:
        done.set()
        thread.join()
    return figures | {"timer_p99_ms": 1000 * sorted(delays)[len(delays) * 99 // 100]}
