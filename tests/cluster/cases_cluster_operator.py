"""What an operator does with a cluster on the command line: servers leave it, buckets get a leader."""
import wire
from cases_cluster import read_all, wait_for_leaders
from cluster import Cluster
from harness import case, expect


@case(limit_s=120)
def a_server_leaves(directory):
    """A tagged server gets no new buckets, and a rebalance takes away those that it has, with all their rows."""
    with Cluster(directory) as cluster:
        def operate(*words, status=0):
            return cluster.strom("cluster", *words, "--server", f"localhost:{cluster.port}", status=status)

        with cluster.client() as client:
            client.create_database("db")
            client.create_table("db.t", buckets=6)
            table = client.table_id("db.t")
            led = wait_for_leaders(cluster, table, 6)
            assert 2 in led.values(), led
            for bucket, server in led.items():
                with cluster.client(f"tablet-{server}") as tablet:
                    tablet.produce(table, wire.indexed_batch([(bucket, "x")]), bucket)
            rows = read_all(cluster, table, led)

            expect(operate("rebalance", "status", status=1), r"never rebalanced")
            expect(operate("tag", "7", "permanent-offline", status=1), r"7.*strom cluster status")
            operate("tag", "2", "permanent-offline")
            expect(operate("tag", "2", "temporary-offline", status=1), r"--remove")
            client.create_table("db.next", buckets=4)
            assert 2 not in wait_for_leaders(cluster, client.table_id("db.next"), 4).values()

        done = cluster.ask("rebalance", "--follow", "--buckets")
        assert done["status"] == "completed" and done["moved"] == len(done["moves"]) > 0, done
        after = wait_for_leaders(cluster, table, 6)
        assert 2 not in after.values(), after
        assert sorted(read_all(cluster, table, after)) == sorted(rows)
        expect(operate("rebalance", "cancel", status=1), r"no rebalance is running")
        assert cluster.ask("elect", "db.t", "3") == {"leader": after[3]}
