"""The faults and operations of the chaos test. Each is undone before it returns; processes are restarted by the caller."""

import contextlib
import signal


@contextlib.contextmanager
def paused(process):
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def kill_tablet_server(run):
    run.random.choice(run.cluster.tablets).kill()
    run.await_writes()


def stop_tablet_server(run):
    run.random.choice(run.cluster.tablets).stop()
    run.await_writes()


def kill_two_processes(run):
    for role in run.random.sample(run.cluster.roles, 2):
        role.kill()


def kill_coordinator(run):
    run.cluster.coordinator.kill()


def kill_worker(run):
    run.cluster.worker.kill()
    run.await_writes()


def pause_tablet_server(run):
    with paused(run.random.choice(run.cluster.tablets).process):
        run.cluster.await_issue("server_missing")
        run.await_writes()


def pause_object_store(run):
    with paused(run.cluster.minio.process):
        run.await_writes(run.replicated)
        run.cluster.await_issue("wal_failing")
        run.await_writes(run.replicated)


def pause_metadata_store(run):
    with paused(run.store.process):
        run.cluster.await_issue("no_coordinator", "no_response")


def wipe_disk(run):
    tablet = run.random.choice(run.cluster.tablets)
    tablet.kill()
    run.cluster.wipe(tablet)
    run.await_writes()


def exchange_addresses(run):
    """Connections that were made to the wrong server stay open when the names are corrected."""
    names = run.random.sample(run.cluster.names, 2)
    ports = [name.target for name in names]
    for name, port in zip(names, reversed(ports), strict=True):
        name.replace(port)
    run.cluster.await_issue("peer_mismatch")
    for name, port in zip(names, ports, strict=True):
        name.target = port


def break_connections(run):
    """Each break ends the fetch sessions with one server, at whatever step the writers have brought them to."""
    for name in run.random.choices(run.cluster.names, k=6):
        name.replace(name.target)
        run.await_writes([run.random.choice(run.replicated)])


def stall(run, fault, candidates=(0, 1, 2), expects_verdict=lambda _: True):
    """All writers must make progress while the fault lasts. A restart then ends the verdict without its backoff."""
    victim = run.random.choice(candidates)
    with fault(victim):
        if expects_verdict(victim):
            run.cluster.await_issue("server_stalled")
        run.await_writes()
    run.await_writes()
    run.cluster.tablets[victim].stop()


def fill_disk(run):
    stall(run, run.machines.full_disk)


def hang_disk(run):
    stall(run, run.machines.hanging_disk)


def cut_off_from_object_store(run):
    """Machine 0 has the only coordinator. A server notices this fault only if it leads a diskless bucket with writes."""
    leaders = run.cluster.leaders_of("state_object", "clicks_object") - {0}
    stall(run, run.machines.no_object_store, sorted(leaders) or (1, 2), lambda victim: victim in leaders)


def cut_off_from_coordinator(run):
    stall(run, run.machines.no_coordinator_link, (1, 2))


def close_firewall(run):
    stall(run, run.machines.firewall)


def change_tables(run):
    admin, name = run.cluster.admin, f"extra{run.step}"
    admin.strom("table", "alter", run.random.choice(run.table_writers).table, "--add-column", f"{name} STRING")
    admin.fill(name, [{"k": run.step, "v": name}], "--primary-key", "k")
    if len(run.extra_tables) > 1:
        admin.strom("table", "drop", run.extra_tables.pop(0))
    run.extra_tables.append(name)


def drop_and_undrop(run):
    """The first drop meets a running writer and a killed server. During the second, a new table takes the lake table's name."""
    cluster, writer = run.cluster, run.random.choice([one for one in run.table_writers if one in run.replicated])
    cluster.admin.strom("table", "drop", writer.table)
    run.random.choice(cluster.tablets).kill()
    cluster.start_missing()
    cluster.retry("table", "undrop", writer.table)
    run.await_writes([writer])
    with run.writers_paused([writer]):
        cluster.admin.strom("table", "drop", writer.table)
        cluster.retry("table", "create", writer.table, "--column", "other INT", "--set", "table.datalake.enabled=true")
        cluster.admin.strom("table", "drop", writer.table, "--purge")
        cluster.retry("table", "undrop", writer.table)


def delete_from_lake(run):
    """The writer goes on, with greater numbers than those that are deleted."""
    cluster, writer = run.cluster, run.table_writers[0]
    with run.writers_paused([writer]):
        end, remainder = writer.batches * 100, run.random.randrange(7)
        deleted = {row for row in writer.certain if row[0] % 7 == remainder}
    cluster.retry("sql", "--write", f"DELETE FROM {writer.table} WHERE n IN ({', '.join(map(str, range(remainder, end, 7)))})",
                  *cluster.s3_flags())
    with run.writers_paused([writer]):
        writer.certain -= deleted
        writer.possible -= deleted


def restore_table(run):
    cluster, writer, name = run.cluster, run.random.choice(run.table_writers), f"restored{run.step}"
    copy, flags = cluster.minio.root("copy"), cluster.s3_flags()
    with run.writers_paused([writer]):
        cluster.retry("backup", "copy", copy, *flags)
        cluster.admin.strom("table", "restore", writer.table, "--from", copy, "--as", name, *flags)
        writer.check(sorted(tuple(row[column] for column in writer.columns) for row in cluster.admin.rows("scan", name, *flags)))
    cluster.admin.strom("table", "drop", name, "--purge")


def overwrite_and_undo(run):
    """A server dies between each statement and its undo. The writer then goes on with the old rows."""
    cluster, writer = run.cluster, run.random.choice(run.table_writers)
    table, flags = writer.table, cluster.s3_flags()
    with run.writers_paused([writer]):
        old = cluster.admin.rows("sql", f"FROM {table} ORDER BY ALL", *flags)
        even = f"FROM {table} WHERE {writer.columns[0]} % 2 = 0"
        for statement in (f"INSERT OVERWRITE {table} {even}", f"CREATE OR REPLACE TABLE {table} AS {even}"):
            cluster.retry("sql", "--write", statement, *flags)
            run.random.choice(cluster.roles).kill()
            cluster.start_missing()
            cluster.await_green()
            found = cluster.admin.rows("sql", f"FROM {table} ORDER BY ALL", *flags)
            assert found == [row for row in old if row[writer.columns[0]] % 2 == 0]
            cluster.admin.strom("table", "undo", table)
            assert cluster.admin.rows("sql", f"FROM {table} ORDER BY ALL", *flags) == old


def rebuild_table(run):
    """The writer goes on."""
    cluster, writer = run.cluster, run.random.choice(run.table_writers)
    cluster.retry("table", "rebuild", writer.table, "--buckets", 2 + run.step % 3)


def rebalance(run):
    """Moves replicas too, by lowering and raising the replication factor of a table."""
    admin, table = run.cluster.admin, run.random.choice(run.replicated).table
    for factor in (2, 3):
        run.cluster.retry("table", "alter", table, "--set", f"table.replication.factor={factor}")
        admin.strom("cluster", "rebalance", "status", "--follow")
        run.await_writes()
    admin.strom("cluster", "rebalance", "--follow")


def lose_metadata(run):
    """The writers go on, and the disks survive."""
    run.cluster.kill_all()
    run.cluster.restore_into_empty_store()


def lose_metadata_while_degraded(run):
    """The operator also repeats the restore."""
    kill_tablet_server(run)
    run.cluster.kill_all()
    run.cluster.restore_into_empty_store(times=2)


def lose_all_but_object_store(run):
    """The writers of diskless tables go on."""
    with run.writers_paused(run.replicated):
        run.cluster.admin.strom("backup", "now")
        restore_without_disks(run.cluster)


def restore_without_disks(cluster):
    cluster.kill_all()
    for tablet in cluster.tablets:
        cluster.wipe(tablet)
    cluster.restore_into_empty_store()


STALLS = [fill_disk, hang_disk, cut_off_from_object_store, cut_off_from_coordinator, close_firewall]
UNDOING = [drop_and_undrop, delete_from_lake, restore_table, overwrite_and_undo, rebuild_table]
ALL = [
    *UNDOING,
    kill_tablet_server,
    stop_tablet_server,
    kill_two_processes,
    kill_coordinator,
    kill_worker,
    pause_tablet_server,
    pause_object_store,
    pause_metadata_store,
    wipe_disk,
    exchange_addresses,
    break_connections,
    change_tables,
    rebalance,
    lose_metadata,
    lose_metadata_while_degraded,
    lose_all_but_object_store,
]
