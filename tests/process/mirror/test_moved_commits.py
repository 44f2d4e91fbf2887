"""The commit that a Flink savepoint repeats after a move gets an error that Flink passes over."""

from cli import strom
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


def test_a_mirror_of_tables_leaves_an_unknown_producer_unknown(old_site, make_site):
    site = make_site()
    old_site.create("clicks")
    with TransactionWire(site.address) as wire:

        def error_after_a_mirror_of(table):
            strom(old_site.server, "table", "create", table, "--column", "k INT")
            with Mirror(site.server, table).of_tables(old_site.server, f"fluss.{table}"):
                return settled(lambda: wire.end("unknown", FOREIGN_PRODUCER, True, 3))[0]

        settled(lambda: wire.find_coordinator("unknown"))
        assert error_after_a_mirror_of("before") == UNKNOWN_PRODUCER
        with Mirror(site.server, "move").of_topics(old_site, "clicks"):
            assert error_after_a_mirror_of("after") == FENCED
