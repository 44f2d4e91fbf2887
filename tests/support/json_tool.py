"""A helper process that takes one JSON request per line, and answers each with a result or an error."""

import json
import select
import subprocess

RESPONSE_LIMIT_S = 120


def tool_output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class JsonTool:
    def __init__(self, name, command, env=None):
        self.name = name
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8", env=env)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def send(self, request):
        self.process.stdin.write(json.dumps(request, default=str) + "\n")
        self.process.stdin.flush()
        assert select.select([self.process.stdout], [], [], RESPONSE_LIMIT_S)[0], f"{self.name} does not respond"
        response = json.loads(self.process.stdout.readline())
        assert "error" not in response, f"{self.name} failed on {request}: {response['error']}"
        return response["result"]
