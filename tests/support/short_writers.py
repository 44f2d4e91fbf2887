"""Writers that send one batch each, long-lived client processes beside them, and a clock to age them with."""

import contextlib
import struct
import subprocess

import wire

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
MAX_WRITERS = "strom.log.max-writer-ids"
BURST_FACTOR = 5  # A bucket tracks at most so many times its limit.


def set_clock(directory, now_ms):
    """Returns the server option that reads this clock. A running server has the file mapped, so it is written in place."""
    file = directory / "clock"
    file.touch()
    with file.open("r+b") as clock:
        clock.write(struct.pack("<qq", now_ms, 0))
    return {"strom.test.clock-file": file}


def first_batches(writers):
    """Returns the records of one request, in which each of these writers appends a row."""
    return b"".join(wire.indexed_batch([(0, None)], writer, 0) for writer in writers)


@contextlib.contextmanager
def line_writer(*command):
    """Runs a client that writes the words of each input line. Yields a function that sends words and awaits `ok`."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def write(words):
            print(*words, file=process.stdin, flush=True)
            assert process.stdout.readline() == "ok\n"

        try:
            yield write
        finally:
            process.kill()
