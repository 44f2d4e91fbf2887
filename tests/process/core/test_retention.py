"""Retention deletes the only copy of a row after `table.log.ttl`, not before."""

import pytest

import wire

OPTIONS = {"log.retention.check-interval": "50ms", "log.retention.roll-active-segment.enabled": "true"}


@pytest.mark.parametrize("ttl", ["7d", "0s"])
def test_local_ttl_keeps_segments_without_a_remote_copy(make_server, ttl):
    server = make_server(OPTIONS).start()
    with server.client() as client:
        kept = client.new_table("fluss.kept", properties={"table.log.ttl": ttl, "table.log.local-ttl": "1ms"})
        expiring = client.new_table("fluss.expiring", properties={"table.log.ttl": "1ms"})
        client.produce(kept, wire.indexed_batch([(1, "only copy")]))
        # Each expiry in the other table proves one more retention pass.
        for end in (1, 2, 3):
            client.produce(expiring, wire.indexed_batch([(end, "expires")]))
            server.wait_for(lambda end=end: client.offset(expiring, wire.EARLIEST) == end, "the segment did not expire")
        assert [batch.count for batch in client.read(kept)] == [1]
