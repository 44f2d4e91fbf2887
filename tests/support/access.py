"""A server with logins and ACLs, and the handshake and ACL requests by hand. Every password contains MARKER."""

import base64
import hashlib
import hmac
import json
import os
import subprocess
import urllib.request

import wire
from ports import free_port
from server import BINARY
from status_api import Metrics

AUTHENTICATE, CREATE_ACLS, LIST_ACLS, DROP_ACLS, ALTER_USER, LIST_USERS = 1038, 1039, 1040, 1041, 20020, 20021
NOT_AUTHENTICATED, NOT_AUTHORIZED = 46, 48
OPERATIONS = {"ALL": 2, "READ": 3, "WRITE": 4, "CREATE": 5, "DROP": 6, "ALTER": 7, "DESCRIBE": 8}
CLUSTER = (2, "fluss-cluster")
MARKER = "s3cr3t"


def password(user):
    return f"{user}-{MARKER}"


def database(name):
    return 3, name


def table(name):
    return 4, name


def group(name):
    return 1001, name


def transactional_id(name):
    return 1002, name


def accounts(*users):
    """Options for these users, the super user root, and the internal principal peer."""
    return {
        "security.sasl.plain.credentials": ",".join(f"{user}:{password(user)}" for user in ("root", "peer", *users)),
        "authorizer.enabled": "true",
        "super.users": "User:root",
        "client.security.protocol": "SASL",
        "client.security.sasl.username": "peer",
        "client.security.sasl.password": password("peer"),
    }


def start(server):
    """Server.start() would ask for metadata without a login."""
    server.launch()
    server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
    return server


def secure(server, *users, options=None):
    """Starts a server with SASL on `port` and on `internal_port`, and without a login on `open_port`."""
    server.internal_port, server.open_port = free_port(), free_port()
    ports = {"CLIENT": server.port, "FLUSS": server.internal_port, "OPEN": server.open_port}
    listeners = {
        "bind.listeners": ",".join(f"{name}://localhost:{port}" for name, port in ports.items()),
        "security.protocol.map": "CLIENT:SASL,FLUSS:SASL",
    }
    return start(server.with_options({**listeners, **accounts(*users), **(options or {})}))


def authenticate(client, mechanism, token):
    """Returns the challenge."""
    return wire.one(client.call(AUTHENTICATE, wire.text(1, mechanism) + wire.text(2, token)), 1, b"").decode()


def scram(client, mechanism, user, secret):
    """RFC 5802, written apart from the server's code."""
    algorithm = mechanism.removeprefix("SCRAM-").replace("-", "").lower()
    first = f"n={user},r={os.urandom(8).hex()}"
    challenge = authenticate(client, mechanism, "n,," + first)
    nonce, salt, iterations = (part[2:] for part in challenge.split(","))
    salted = hashlib.pbkdf2_hmac(algorithm, secret.encode(), base64.b64decode(salt), int(iterations))
    client_key, server_key = (hmac.digest(salted, label, algorithm) for label in (b"Client Key", b"Server Key"))
    final = f"c=biws,r={nonce}"
    transcript = f"{first},{challenge},{final}".encode()
    signature = hmac.digest(hashlib.new(algorithm, client_key).digest(), transcript, algorithm)
    proof = base64.b64encode(bytes(a ^ b for a, b in zip(client_key, signature, strict=True))).decode()
    verification = authenticate(client, mechanism, f"{final},p={proof}")
    assert base64.b64decode(verification.removeprefix("v=")) == hmac.digest(server_key, transcript, algorithm)


def log_in(port, user, secret=None, mechanism="PLAIN"):
    """Returns a wire.Client, or raises wire.ServerError."""
    client = wire.Client(port)
    secret = password(user) if secret is None else secret
    try:
        if mechanism == "PLAIN":
            authenticate(client, mechanism, f"\0{user}\0{secret}")
        else:
            scram(client, mechanism, user, secret)
    except BaseException:
        client.socket.close()
        raise
    return client


def error_of(function, *arguments, **options):
    """Returns the wire.ServerError that the call raises, or None."""
    try:
        result = function(*arguments, **options)
    except wire.ServerError as error:
        return error
    if isinstance(result, wire.Client):
        result.socket.close()
    return None


def code_of(function, *arguments, **options):
    error = error_of(function, *arguments, **options)
    return error and error.code


def is_closed(client):
    """Waits for the server to close the connection, for as long as the socket's timeout."""
    try:
        return client.socket.recv(1) == b""
    except ConnectionResetError:
        return True


def acl(user, operation, resource, host="*"):
    """An entry of CREATE_ACLS, which is also a filter that matches only that entry."""
    principal = wire.text(3, user) + wire.text(4, "*" if user == "*" else "User")
    rule = wire.text(5, host) + wire.number(6, OPERATIONS[operation]) + wire.number(7, 2)
    return wire.blob(1, wire.text(1, resource[1]) + wire.number(2, resource[0]) + principal + rule)


EVERY_ACL = wire.blob(1, wire.number(2, 1) + wire.number(6, 1) + wire.number(7, 1))


def grant(client, *acls):
    for result in client.call(CREATE_ACLS, b"".join(acls))[1]:
        wire.bucket_answer(result)


def revoke(client, *filters):
    client.call(DROP_ACLS, b"".join(filters))


def alter_config(client, key, value, operation=0):
    client.call(wire.ALTER_CLUSTER_CONFIGS, wire.blob(1, wire.text(1, key) + wire.text(2, value) + wire.number(3, operation)))


class Shell:
    """The command line as one user."""

    def __init__(self, port, user, secret=None):
        login = {"STROM_USER": user, "STROM_PASSWORD": password(user) if secret is None else secret}
        self.environment = {**os.environ, **login, "STROM_SERVER": f"localhost:{port}"}

    def run(self, arguments, stdin, status):
        command = [BINARY, *map(str, arguments)]
        options = {"input": stdin, "env": self.environment, "timeout": 120}
        done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        assert done.returncode == status, done.stdout + done.stderr
        assert MARKER not in done.stdout + done.stderr
        return done

    def strom(self, *arguments, stdin=""):
        return self.run(arguments, stdin, 0).stdout

    def failure(self, *arguments, stdin=""):
        return self.run(arguments, stdin, 1).stderr

    def json(self, *arguments):
        return json.loads(self.strom(*arguments, "--output", "json"))


def metric(server, name):
    """Of the security metrics. The server needs an HTTP listener at `http_port`."""
    return Metrics(text=metrics_page(server)).one(f"security_{name}")


def metrics_page(server):
    login = base64.b64encode(f"root:{password('root')}".encode()).decode()
    request = urllib.request.Request(f"http://localhost:{server.http_port}/metrics", headers={"Authorization": f"Basic {login}"})
    with urllib.request.urlopen(request, timeout=10) as response:
        return response.read().decode()


def with_http(server):
    server.http_port = free_port()
    return server.with_options({"strom.http.listen": f"localhost:{server.http_port}"})
