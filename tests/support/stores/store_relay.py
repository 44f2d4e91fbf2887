"""A relay in front of an emulator, which makes it ignore a guarantee or check bearer tokens."""

import re

from relay import HttpConnection, Relay

# Each field is disabled by changing its first letter, which keeps the length of the body.
FIELDS = {
    "conditions": re.compile(rb"(?i)(?<=\n)i(?=f-none-match:)|(?<=[?&])i(?=fGenerationMatch=)"),
    "checksums": re.compile(
        rb'(?i)(?<=\n)(x(?=-ms-content-crc64:|-goog-hash:)|c(?=ontent-md5:))|(?<=")(c(?=rc32c")|m(?=d5Hash"))'
    ),
}


class StoreConnection(HttpConnection):
    def on_http_request(self, head, body):
        request, relay = head + b"".join(body), self.server
        token = found[1].decode() if (found := re.search(rb"(?im)^authorization: Bearer (\S+)", head)) else None
        relay.heads.append(head.decode())
        relay.tokens.append(token)
        if not relay.accepts(token):
            error = '{"error": {"code": 401, "message": "Invalid Credentials", "errors": [{"reason": "authError"}]}}'
            self.respond(401, error)
            return
        if rejection := relay.reject(head.decode()):
            self.respond(*rejection)
            return
        end = len(head) + 1024  # GCS has the checksum in a JSON document before the data.
        for name in list(relay.ignored):
            request = FIELDS[name].sub(b"z", request[:end]) + request[end:]
        yield request


class StoreRelay(Relay):
    """`ignored` may hold keys of FIELDS. `accepts` takes a bearer token or None. Both may change at any time."""

    def __init__(self, store, ignored=(), accepts=lambda _: True):
        super().__init__(store.port, StoreConnection)
        self.store, self.endpoint = store, f"http://{self.address}"
        self.ignored, self.accepts, self.heads, self.tokens = set(ignored), accepts, [], []
        self.reject = lambda _: None  # It takes the head of a request, and may return a status and a body.

    def access_options(self):
        """Azure's login is a shared access signature, because one with the account key would cover the changed headers."""
        if self.store.name == "azurite":
            return {"strom.azure.endpoint": self.endpoint, "fs.azure.sas.fixed.token": self.store.sas_token()}
        return self.store.access_options() | {"fs.gs.storage.root.url": self.endpoint}

    def root(self, prefix="root"):
        return self.store.root(prefix)

    def options(self, prefix="root"):
        return {"remote.data.dir": self.root(prefix), **self.access_options()}
