"""The commit that a Flink savepoint repeats after a move gets an error that Flink passes over."""

from kafka_transactions import FENCED, UNKNOWN_PRODUCER, TransactionWire, settled
from mirror_fixtures import Mirror

FOREIGN_PRODUCER = 1234, 0


def test_a_commit_of_another_cluster_is_fenced_once_there_was_a_mirror(old_site, make_site):
    site = make_site()
    old_site.create("orders")
    with TransactionWire(site.address) as wire:

        def errors(commits):
            return {settled(lambda name=name: wire.end(name, FOREIGN_PRODUCER, commits, 3))[0] for name in ("unknown", "known")}

        settled(lambda: wire.find_coordinator("known"))
        assert settled(lambda: wire.init("known"))[0] == 0
        assert errors(commits=True) == {UNKNOWN_PRODUCER}
        with Mirror(site.server, "move").of_topics(old_site, "orders") as mirror:
            mirror.sync()
            mirror.promote("orders")
        assert errors(commits=True) == {FENCED}
        assert errors(commits=False) == {UNKNOWN_PRODUCER}
