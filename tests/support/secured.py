"""A secured server, and its command line, protocol and HTTP API as any user. Every secret contains CANARY."""

import base64
import http.client
import json
import os
import ssl
import subprocess

import wire
from cluster import Cluster
from http_api import ANY_PORT, Api
from server import BINARY

CANARY = "c4nary"
USERS = ["admin", "alice", "bob", "carol", "dave", "nobody", "peer"]
AUTHENTICATE = 1038


def password(user):
    return f"{user}-{CANARY}"


ACCOUNTS = {
    "security.sasl.plain.credentials": ",".join(f"{user}:{password(user)}" for user in USERS),
    "authorizer.enabled": "true",
    "super.users": "User:admin",
}
SECURED = {**ACCOUNTS, **ANY_PORT, "security.protocol.map": "FLUSS:SASL"}


def start(server):
    """Passes the options in a file, so that no secret is in the server's arguments."""
    config = server.directory / "server.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in server.options.items() if key != "strom.http.listen"))
    server.launch("--config", config, "-D", f"strom.http.listen={server.options['strom.http.listen']}")
    server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
    return server


def make_secrets(directory):
    """Returns the options that give a server a certificate for localhost, and the path of its CA."""
    script = os.path.join(os.path.dirname(__file__), "../../deploy/make_secrets")
    subprocess.run([script, directory, "localhost"], check=True)
    files = {"certificate": "tls.crt", "key": "tls.key", "ca": "ca.crt"}
    return {f"security.ssl.{kind}.path": directory / name for kind, name in files.items()}, directory / "ca.crt"


def basic(user, secret=None):
    text = f"{user}:{password(user) if secret is None else secret}"
    return {"Authorization": "Basic " + base64.b64encode(text.encode()).decode()}


class SecuredCluster(Cluster):
    def start(self, status=0):
        options = [word for key, value in self.options.items() for word in ("-D", f"{key}={value}")]
        return self.strom("cluster", "start", str(self.servers), str(self.home), "--port", str(self.port), "--secure", *options)


class User:
    def __init__(self, target, name, ca=None):
        self.port, self.name = target.port, name
        login = {"STROM_USER": name, "STROM_PASSWORD": password(name), "STROM_SERVER": f"localhost:{target.port}"}
        self.environment = {**os.environ, **login, **({"STROM_TLS_CA": str(ca)} if ca else {})}

    def run(self, *arguments, stdin=""):
        command = [BINARY, *map(str, arguments)]
        done = subprocess.run(command, input=stdin, env=self.environment, capture_output=True, text=True, check=False)
        assert CANARY not in done.stdout + done.stderr
        return done

    def strom(self, *arguments, stdin=""):
        done = self.run(*arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def failure(self, *arguments):
        done = self.run(*arguments)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def rows(self, *arguments):
        return [json.loads(line) for line in self.strom(*arguments, "--output", "json").splitlines()]

    def grant(self, user, operations, *resource, verb="grant"):
        self.strom("acl", verb, "--principal", user, "--operation", operations, *resource)

    def revoke(self, user, operations, *resource):
        self.grant(user, operations, *resource, verb="revoke")

    def fill(self, table, rows, *arguments):
        """Creates a table with the columns k and v."""
        self.strom("table", "create", table, "--column", "k INT", "--column", "v STRING", *arguments)
        self.write(table, rows, "upsert" if "--primary-key" in arguments else "append")

    def write(self, table, rows, command="append"):
        self.strom(command, table, "--format", "json", stdin="".join(json.dumps(row) + "\n" for row in rows))

    def client(self):
        client = wire.Client(self.port)
        client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))
        client.call(AUTHENTICATE, wire.text(1, "PLAIN") + wire.text(2, f"\0{self.name}\0{password(self.name)}"))
        return client


class UserApi(Api):
    """Sends a user's login with every request; None sends none. No response may contain a secret."""

    def __init__(self, target, user, name=None, ca=None):
        super().__init__(target, name)
        self.login = basic(user) if user else {}
        self.tls = ssl.create_default_context(cafile=ca) if ca else None

    def connect(self):
        if self.tls is None:
            return super().connect()
        return http.client.HTTPSConnection("localhost", self.port, timeout=60, context=self.tls)

    def request(self, method, target, body=None, headers=None):
        status, received, content = super().request(method, target, body, {**self.login, **(headers or {})})
        assert CANARY.encode() not in content + received.as_bytes(), target
        return status, received, content
