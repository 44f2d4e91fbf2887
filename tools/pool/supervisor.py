"""supervisor.py NICENESS COMMAND: runs a shell command, and exits with its status once no descendant is left.

As a subreaper it inherits the servers that leave their parent, so it can end them and its CPU time includes theirs. SIGTERM,
which it also gets when the pool dies, interrupts the command.
"""

import contextlib
import ctypes
import os
import signal
import sys
import time

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
CLEANUP_S, KILL_S = 5, 60
AWAITED = {signal.SIGCHLD, signal.SIGTERM, signal.SIGALRM}


def children() -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb") as stat:
            if int(stat.read().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(pid))
    return found


def reap() -> dict[int, int]:
    statuses = {}
    with contextlib.suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            statuses[ended[0]] = os.waitstatus_to_exitcode(ended[1])
    return statuses


def await_command(pid: int) -> int:
    while pid not in (statuses := reap()):
        received = signal.sigwait(AWAITED)
        if received == signal.SIGALRM:
            return -signal.SIGKILL
        if received == signal.SIGTERM:
            with contextlib.suppress(OSError):
                os.killpg(pid, signal.SIGINT)
            signal.alarm(CLEANUP_S)
    return statuses[pid]


def kill_descendants() -> None:
    """The children of a killed child become this process's own. One that runs under sudo has to end by itself."""
    end = time.monotonic() + KILL_S
    while (left := children()) and time.monotonic() < end:
        for pid in left:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        signal.sigtimedwait({signal.SIGCHLD}, 0.1)
        reap()


def main() -> int:
    signal.pthread_sigmask(signal.SIG_BLOCK, AWAITED)
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    libc.prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM), 0, 0, 0)
    os.nice(int(sys.argv[1]))
    # Python, nohup and a shell's `&` ignore these, and the command would inherit that.
    ignored = {signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGPIPE, signal.SIGXFSZ}
    command = ["bash", "-e", "-o", "pipefail", "-c", sys.argv[2]]
    status = await_command(os.posix_spawnp("bash", command, os.environ, setpgroup=0, setsigmask=(), setsigdef=ignored))
    kill_descendants()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
