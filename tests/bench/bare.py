"""What this machine can do at best, as loops that do nothing else: one reads files and sends, as scans do; one receives and writes files,
as appends do."""
import mmap
import os
import resource
import socket
import statistics
import tempfile
import time

import memory

TOTAL, PIECE = 2 << 30, 1 << 20
FILE = 256 << 20  # is read again and again, from the page cache
ROUNDS = 3


def send(file, connection, total):
    buffer = mmap.mmap(-1, PIECE)
    for offset in range(0, total, PIECE):
        os.preadv(file, [buffer], offset % FILE)
        connection.sendall(buffer)


def receive(connection, total, each=None):
    """Calls each(buffer, offset) for every piece."""
    buffer = mmap.mmap(-1, PIECE)
    for offset in range(0, total, PIECE):
        received = 0
        while received < PIECE:
            count = connection.recv_into(memoryview(buffer)[received:])
            if count == 0:
                raise ConnectionError("the sending process has ended early")
            received += count
        if each:
            each(buffer, offset)


def in_child(work):
    """Its id; it ends with the work."""
    child = os.fork()
    if child == 0:
        status = 1
        try:
            work()
            status = 0
        finally:
            os._exit(status)
    return child


def sent_mb_per_s(total=TOTAL):
    """From a file to another process. `total` is a multiple of PIECE."""
    with tempfile.TemporaryFile() as file, socket.create_server(("localhost", 0)) as listener:
        file.write(os.urandom(PIECE) * (min(FILE, total) // PIECE))
        file.flush()
        child = in_child(lambda: send(file.fileno(), listener.accept()[0], total))
        with socket.create_connection(listener.getsockname()) as connection:
            begin = time.monotonic()
            receive(connection, total)
            seconds = time.monotonic() - begin
        os.waitpid(child, 0)
    return total / 1e6 / seconds


def cpu_s():
    used = resource.getrusage(resource.RUSAGE_SELF)
    return used.ru_utime + used.ru_stime


def append(flags=0, total=TOTAL, rounds=ROUNDS):
    """To receive and write to a new file that is opened with these flags; os.O_DIRECT writes around the page cache. Seconds of a processor
    for a GB, and MB a second at best."""
    used, speeds = [], []
    for _ in range(rounds):
        memory.fill()
        with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, socket.create_server(("localhost", 0)) as listener:
            def give(address=listener.getsockname()):
                piece = os.urandom(PIECE)
                with socket.create_connection(address) as connection:
                    for _ in range(total // PIECE):
                        connection.sendall(piece)
            child = in_child(give)
            file = os.open(f"{directory}/log", os.O_CREAT | os.O_WRONLY | flags)
            connection = listener.accept()[0]
            before, begin = cpu_s(), time.monotonic()
            receive(connection, total, lambda piece, offset: os.pwrite(file, piece, offset))
            speeds.append(total / 1e6 / (time.monotonic() - begin))
            used.append((cpu_s() - before) / (total / 1e9))
            connection.close()
            os.close(file)
            os.waitpid(child, 0)
    return statistics.median(used), max(speeds)


if __name__ == "__main__":
    print(f"read and send: {statistics.median(sent_mb_per_s() for _ in range(ROUNDS)):.0f} MB/s")
    for way, opened in ("", 0), (" around the page cache", os.O_DIRECT):
        seconds, speed = append(opened)
        print(f"receive and write{way}: {speed:.0f} MB/s, {seconds:.2f} s of a processor for a GB")
