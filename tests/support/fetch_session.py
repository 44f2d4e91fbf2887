"""A fetch session of FETCH_LOG by hand (docs/formats/fetch-sessions.md)."""

import collections

import wire
from wire import blob, number, one, parse

Bucket = collections.namedtuple("Bucket", "offsets high_watermark error")


class Session:
    """Reads one table. A response is a dict by bucket, or None if the server does not confirm the session."""

    def __init__(self, client, table_id, session_id=1):
        self.client, self.table_id, self.session_id, self.epoch = client, table_id, session_id, 0

    def send(self, offsets=None, *, full=False, forget=(), wait_ms=0, max_bytes=1 << 20):
        """`offsets` has the fetch offsets of the buckets to name."""
        self.epoch += 1
        body = number(1, -1) + number(2, max_bytes) + number(4, wait_ms) + (number(5, 1) if wait_ms else b"")
        if offsets:
            named = (blob(4, number(2, bucket) + number(3, at) + number(4, 1 << 20)) for bucket, at in offsets.items())
            body += blob(3, number(1, self.table_id) + number(2, False) + b"".join(named))
        body += number(1020, self.session_id) + number(1021, self.epoch) + number(1022, not full)
        body += b"".join(blob(1023, number(1, self.table_id) + number(3, bucket)) for bucket in forget)
        self.client.send(wire.FETCH_LOG, body)

    def receive(self):
        """Also keeps the buckets of an unconfirmed response, in `buckets`."""
        response = wire.answer(self.client.receive())
        self.buckets = {}
        for bucket in (parse(data) for table in response.get(1, []) for data in parse(table).get(2, [])):
            offsets = [batch.base for batch in wire.batches_of(one(bucket, 8, b""))]
            self.buckets[one(bucket, 2)] = Bucket(offsets, one(bucket, 5), one(bucket, 3))
        return self.buckets if one(response, 1021) == self.epoch else None

    def fetch(self, offsets=None, **request):
        self.send(offsets, **request)
        return self.receive()

    def open(self, buckets):
        """Names these buckets at offset 0."""
        return self.fetch(dict.fromkeys(buckets, 0), full=True)
