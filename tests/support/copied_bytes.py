"""Tells a copying read from sendfile by the I/O counters of a process."""

import pathlib


class CopiedBytes:
    """Counts the bytes that a process has read into its memory from files.

    The kernel adds what sendfile moves to both `rchar` and `wchar`, file reads to `rchar` only, and sendmsg to neither.
    """

    def __init__(self, pid):
        self.path = pathlib.Path(f"/proc/{pid}/io")
        self.before = self.total()

    def total(self):
        counters = dict(line.split(": ") for line in self.path.read_text().splitlines())
        return int(counters["rchar"]) - int(counters["wchar"])

    def per_byte(self, fetched):
        return (self.total() - self.before) / fetched


class ReadBytes(CopiedBytes):
    """Also counts what sendfile moves."""

    def total(self):
        return int(dict(line.split(": ") for line in self.path.read_text().splitlines())["rchar"])
