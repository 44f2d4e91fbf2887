"""An Idempotency-Key keeps its 24 hours, however many writers and keys follow."""

import time

from http_api import Api
from short_writers import BURST_FACTOR, DAY_MS, MAX_WRITERS, set_clock
from uploads import WRITABLE, json_lines, new_table, post, stored

MAX_KEYS = "strom.log.max-idempotency-keys"


def test_a_full_bucket_refuses_new_keys_and_forgets_none(make_server, tmp_path):
    now, limit = int(1000 * time.time()), BURST_FACTOR + 1
    server = make_server(WRITABLE | set_clock(tmp_path, now) | {MAX_WRITERS: 1, MAX_KEYS: limit}).start()
    table = new_table(server, "--buckets", 1)

    def send(k, key="key"):
        return post(Api(server), table, json_lines([{"k": k}]), key=key)

    assert [send(k)[0] for k in range(limit)] == [200] * limit
    set_clock(tmp_path, now + DAY_MS - 1)
    status, document = send(limit)
    assert status == 429
    assert MAX_KEYS in str(document)
    assert send(limit, key=None)[0] == 200
    server.kill()
    server.with_options({MAX_KEYS: limit + 1}).start()
    assert [send(k)[0] for k in (0, limit + 1, limit + 2)] == [200, 200, 429]
    set_clock(tmp_path, now + DAY_MS + 1)
    assert send(limit + 2)[0] == 200
    assert [row["k"] for row in stored(server, table)] == list(range(limit + 3))
