"""`strom proxy` as a process."""

import re
import subprocess

from harness import poll
from server import BINARY


class Proxy:
    """Has a `port`, so that the helpers of cli.py take it in place of a server."""

    def __init__(self, directory, server_port, *arguments, port=0):
        self.log = directory / f"proxy-{len(list(directory.glob('proxy-*')))}.log"
        command = [BINARY, "proxy", "--server", f"localhost:{server_port}", "--listen", f"localhost:{port}", *map(str, arguments)]
        with self.log.open("wb") as out:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.port = None

    def __enter__(self):
        started = re.compile(r"proxy started listen=localhost:(\d+)\n")
        try:
            poll(lambda: started.search(self.text()) or self.process.poll() is not None, "the proxy has not started")
            assert self.process.poll() is None, self.text()
        except BaseException:
            self.process.kill()
            self.process.wait()
            raise
        self.port = int(started.search(self.text())[1])
        return self

    def __exit__(self, failure, *_):
        self.process.terminate()
        try:
            status = self.process.wait(20)
        finally:
            self.process.kill()
        assert failure is not None or status == 0, self.text()

    def text(self):
        return self.log.read_text()
