"""Memory as it is on a machine that has run for some time: full of pages of files, which go when others need theirs.

What is free, a virtual machine gives back to its host, and some hosts ask for what nobody has used for a minute. To get it again when it
is used costs several times as much processor time as to fill it, which would count for the server that is measured, and differently
each time.
"""
import contextlib
import functools
import mmap
import os
import pathlib
import tempfile

LEFT_FREE = 256 << 20
STEP = 64 << 20


def meminfo(name):
    lines = pathlib.Path("/proc/meminfo").read_text().splitlines()
    return next(int(line.split()[1]) * 1024 for line in lines if line.startswith(f"{name}:"))


def free():
    return meminfo("MemFree")


class Pages:
    """Those of a file that has nothing but a size, and takes no place on the disk."""

    def __init__(self):
        self.file = tempfile.TemporaryFile(prefix="strom-bench.")
        self.size = 2 * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        os.truncate(self.file.fileno(), self.size)
        # Else the system would rather let go of the pages of the server.
        os.posix_fadvise(self.file.fileno(), 0, 0, os.POSIX_FADV_NOREUSE)
        self.next = 0

    def fill(self):
        """Reads on until hardly any memory is free, but no more than was free, since the kernel may keep a larger reserve."""
        done, was_free = 0, free()
        with open(os.devnull, "wb") as nowhere:
            while free() > LEFT_FREE and done < was_free:
                sent = os.sendfile(nowhere.fileno(), self.file.fileno(), self.next, min(STEP, self.size - self.next))
                self.next = (self.next + sent) % self.size
                done += sent


@functools.cache
def pages():
    return Pages()


def fill():
    """To be called shortly before a load that writes is measured. Files that are read next may have to come from the disk."""
    pages().fill()


@contextlib.contextmanager
def only(left):
    """The machine has only so many bytes for all that begins now, and for what the kernel keeps of files."""
    with mmap.mmap(-1, max(meminfo("MemAvailable") - left, mmap.PAGESIZE), flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE):
        yield


def hold(paths):
    """Reads these files into memory, where they stay as long as the result is kept. Those that are only read, some hosts ask for after a
    minute."""
    held = []
    for path in paths:
        with open(path, "rb") as file:
            held.append(mmap.mmap(file.fileno(), 0, flags=mmap.MAP_SHARED | mmap.MAP_POPULATE, prot=mmap.PROT_READ))
    return held
