"""A server under callgrind, which counts what the requests between two marks cost in all of its threads.

A mark is a new connection: the server then calls getpeername, before which callgrind writes its counters to a file
and resets them. Unlike callgrind_control, this needs no permission to trace processes.
"""

import collections
import re
import subprocess

import wire
from server import BINARY, Server

# Valgrind turns these into system calls; otherwise the vDSO answers them.
CLOCKS = re.compile(r"clock_gettime|gettimeofday|getcpu|^time$")
# How often threads sleep and wake each other depends on the scheduler. Asio wakes a shard with epoll_ctl.
WAITS = re.compile(r"futex|lll_|pthread_|epoll_|^write$|^read$|timerfd")
# Since glibc 2.41, these make the system call for every function that can block. It counts for their caller.
CANCELLATION = re.compile(r"^__(internal_)?syscall_cancel")
ALLOCATORS = re.compile(r"^(operator new|(malloc|calloc|realloc|aligned_alloc|posix_memalign)$)")

Costs = collections.namedtuple("Costs", "instructions io_calls wait_calls allocations")


def parse_costs(text):
    """Adds up a callgrind file with the events Ir and sysCount, and with uncompressed names."""
    instructions = allocations = 0
    system_calls = collections.Counter()
    function = callee = ""
    lines = iter(text.splitlines())
    for line in lines:
        if line.startswith("fn="):
            function = line[3:].partition("'")[0].partition("@")[0]
        elif line.startswith("cfn="):
            callee = line[4:].partition("'")[0]
        elif line.startswith("calls="):
            if ALLOCATORS.match(callee) and not ALLOCATORS.match(function):
                allocations += int(line[6:].split()[0])
            if CANCELLATION.match(callee):
                system_calls[function] += int(line[6:].split()[0])
            next(lines)  # the cost of the callee, which has lines of its own
        elif line[:1].isdigit():
            _, executed, calls, *_ = (*line.split(), "0", "0")
            instructions += int(executed)
            system_calls[function] += int(calls)
    counted = {name: calls for name, calls in system_calls.items() if not (CLOCKS.search(name) or CANCELLATION.match(name))}
    wait_calls = sum(calls for name, calls in counted.items() if WAITS.search(name))
    return Costs(instructions, sum(counted.values()) - wait_calls, wait_calls, allocations)


class CountedServer(Server):
    def launch(self, *_):
        self.log = self.directory / "server.log"
        valgrind = ["valgrind", "--tool=callgrind", "--vgdb=no", "--collect-systime=yes", "--dump-before=getpeername"]
        valgrind += ["--compress-strings=no", "--compress-pos=no", f"--callgrind-out-file={self.directory}/counts"]
        with self.log.open("wb") as out:
            command = [*valgrind, BINARY, "server", *self.arguments()]
            self.process = subprocess.Popen(command, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.wait_for(lambda: "serves Fluss clients" in self.text(), "did not start", limit_s=300)
        return self

    def mark(self):
        """Returns the file that has the counts since the previous mark."""
        with self.client(timeout=60) as client:
            client.call(wire.LIST_DATABASES)
        return max(self.directory.glob("counts.*"), key=lambda path: int(path.suffix[1:]))

    def costs_of(self, request, count, limits, max_rounds=20):
        """Returns the costs per call of `request`, and the file of the round with the fewest instructions.

        Each cost is the lowest of all rounds, since periodic tasks and first uses only add to it. Their share grows on a busy
        machine, so rounds are added while a cost is above its limit.
        """
        self.mark()
        files, totals = [], []
        for number in range(1, max_rounds + 1):
            for _ in range(count):
                request()
            files.append(self.mark())
            totals.append(parse_costs(files[-1].read_text()))
            costs = Costs(*(min(values) / count for values in zip(*totals, strict=True)))
            if number >= 3 and all(cost <= limit for cost, limit in zip(costs, limits, strict=True)):
                break
        return costs, files[totals.index(min(totals))]
