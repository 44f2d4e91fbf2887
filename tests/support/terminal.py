"""Runs `strom sql` on a pseudo-terminal, and reads its screen through a terminal emulator."""

import fcntl
import os
import pty
import select
import struct
import subprocess
import termios

import pyte

from server import BINARY

PROMPT = "strom>"
UP, DOWN, LEFT, ALT_ENTER = "\x1b[A", "\x1b[B", "\x1b[D", "\x1b\r"
CTRL_C, CTRL_D, CTRL_R, CTRL_U = "\x03", "\x04", "\x12", "\x15"
TIMEOUT_S = 60


class Terminal:
    """The process has `home` as its home and working directory, and is killed at the end of a `with` block."""

    def __init__(self, target, home, *arguments, columns=80, rows=60, stdout=None, **variables):
        self.fd, child = pty.openpty()
        self.screen, self.raw = pyte.Screen(columns, rows), bytearray()
        self.stream = pyte.ByteStream(self.screen)
        self.resize(columns, rows)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("STROM_", "XDG_", "EDITRC"))}
        # The terminal must be the controlling one, or Ctrl-C would send no signal.
        command = ["setsid", "--ctty", BINARY, "sql", *arguments, "--server", f"localhost:{target.port}"]
        self.process = subprocess.Popen(command, stdin=child, stdout=stdout or child, stderr=child, cwd=home,
                                        env={**inherited, "HOME": str(home), "TERM": "xterm", **variables})
        os.close(child)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.fd)

    def resize(self, columns, rows):
        self.screen.resize(rows, columns)
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def lines(self):
        return "\n".join(line.rstrip() for line in self.screen.display).rstrip().split("\n")

    def cursor_line(self):
        return self.screen.display[self.screen.cursor.y].rstrip()

    def read(self):
        """Waits for output, and returns False once the process has closed the terminal."""
        assert select.select([self.fd], [], [], TIMEOUT_S)[0], "no more output after:\n" + "\n".join(self.lines())
        try:
            data = os.read(self.fd, 65536)
        except OSError:
            return False
        self.raw += data
        self.stream.feed(data)
        return True

    def wait(self, condition):
        while not condition():
            assert self.read(), "the process ended after:\n" + "\n".join(self.lines())

    def expect(self, text):
        self.wait(lambda: any(text in line for line in self.lines()))

    def send(self, keys):
        os.write(self.fd, keys.encode())

    def press(self, keys, line):
        """Sends keys, and waits until the cursor is in a line with this text."""
        self.send(keys)
        self.wait(lambda: self.cursor_line() == line)

    def wait_for_prompt(self):
        self.wait(lambda: self.screen.cursor.y > 0 and self.cursor_line() == PROMPT and self.screen.cursor.x > len(PROMPT))

    def clear(self):
        """Waits for a new prompt, and leaves only that on the screen."""
        self.wait_for_prompt()
        self.stream.feed(f"\x1b[H\x1b[2J{PROMPT} ".encode())
        self.raw.clear()

    def submit(self, keys=""):
        """Sends keys and Enter, and returns the lines above the next prompt."""
        self.send(keys + "\r")
        self.wait_for_prompt()
        return self.lines()[:-1]

    def run(self, line):
        """Enters a line that fits the screen at a new prompt, and returns what it prints, without the timer's line."""
        self.clear()
        return [printed for printed in self.submit(line)[1:] if not printed.startswith("Time: ")]

    def finish(self):
        """Returns the exit status."""
        while self.read():
            pass
        return self.process.wait(TIMEOUT_S)
