"""A change stream as users build it: MariaDB, Flink's connector mysql-cdc, primary-key tables, and layers on top of them.

What Strom holds is compared value by value with what MariaDB answers, while rows are inserted, updated and deleted there.
The flights are those of January; of the whole year with STROM_TEST_SCALE=full.
"""

import asyncio
import collections
import pathlib
import signal
import statistics
import sys
import tempfile
import time
import zipfile

import search_path  # noqa: F401

import fluss

import flights
from flink import Flink
from harness import scaled
from mariadb import DATABASE, MariaDb
from server import Server

HERE = pathlib.Path(__file__).resolve().parent
TABLES = ["airlines", "airports", "planes", "weather", "flights"]
MONTHS = scaled(1, 12)
DEADLINE_S, EQUAL_S = scaled(600, 1500), scaled(240, 600)
ORDERS, SOON_S = 100, 2


class Copies:
    """The tables of Strom beside the source that they must be equal to."""

    def __init__(self, connection, source, jobs):
        self.connection, self.source, self.jobs = connection, source, jobs
        self.results = []

    def say(self, what, good):
        print(f"{what}: {good}", flush=True)
        self.results.append(good)

    async def table(self, name):
        return await self.connection.get_table(fluss.TablePath(*name.split(".")))

    async def rows(self, name):
        """All rows, as tuples."""
        table, found = await self.table(name), []
        info = table.get_table_info()
        for bucket in range(info.num_buckets):
            scan = table.new_scan().limit(1_000_000)
            found += (
                await scan.create_bucket_batch_scanner(fluss.TableBucket(info.table_id, bucket)).to_arrow()
            ).to_pylist()
        return {tuple(row.values()) for row in found}

    async def await_equal(self, name, query):
        """Waits until the table has what the source answers to the query, which stays as it is."""
        self.source.execute(query)
        expected, found = set(self.source.fetchall()), set()
        end = time.monotonic() + EQUAL_S
        while found != expected and time.monotonic() < end:
            self.jobs.check()
            begin = time.monotonic()
            found = await self.rows(name)
            await asyncio.sleep(time.monotonic() - begin)  # as long as it took to read: the others need the machine
        for row in sorted(found ^ expected, key=str)[:10]:
            print("  only in Strom:" if row in found else "  missing:      ", row)
        self.say(f"{name}: {len(found):,} rows, every value equal to the source", bool(expected) and found == expected)

    async def changes(self, name):
        """Each change of each key, in order: [(+I, row), (-U, row), …]"""
        table = await self.table(name)
        buckets = range(table.get_table_info().num_buckets)
        ends = await self.connection.get_admin().list_offsets(
            table.get_table_path(), list(buckets), fluss.OffsetSpec.latest()
        )
        scanner = await table.new_scan().create_log_scanner()
        scanner.subscribe_buckets(dict.fromkeys(ends, fluss.EARLIEST_OFFSET))
        found, left = collections.defaultdict(list), sum(ends.values())
        while left > 0:
            for records in (await scanner.poll(200)).values():
                left -= len(records)
                for record in records:
                    found[record.row["id"]].append((record.change_type.short_string(), record.row["state"]))
        return found


def load(source):
    """The days from the 28th on come later."""
    for statement in (HERE / "source.sql").read_text().split(";\n"):
        if statement.strip():
            source.execute(statement)
    folder = pathlib.Path(flights.data_file()).parent
    with tempfile.TemporaryDirectory(prefix="strom-changes.") as unpacked:
        with zipfile.ZipFile(flights.data_file()) as archive:
            archive.extract("flights.csv", unpacked)
        for name in TABLES:
            file = (pathlib.Path(unpacked) if name == "flights" else folder) / f"{name}.csv"
            source.execute(f"SHOW COLUMNS FROM {name}")
            columns = [column[0] for column in source]
            source.execute(
                f"LOAD DATA LOCAL INFILE '{file}' INTO TABLE {name} FIELDS TERMINATED BY ',' IGNORE 1 LINES "
                f"({', '.join('@' + column for column in columns)}) "
                f"SET {', '.join(f'{column} = {value(column)}' for column in columns)}"
            )
    source.execute("DELETE FROM flights WHERE month > %s", [MONTHS])
    source.execute("CREATE TABLE later SELECT * FROM flights WHERE day >= 28")
    source.execute("DELETE FROM flights WHERE day >= 28")


def value(column):
    return "REPLACE(@time_hour, 'Z', '')" if column == "time_hour" else f"NULLIF(@{column}, 'NA')"


def change(source):
    """While the job still copies what was there before."""
    source.execute("INSERT INTO flights SELECT * FROM later")
    source.execute("DELETE FROM planes WHERE year IS NULL")
    source.execute("UPDATE airports SET tz = tz + 1 WHERE dst = 'A'")
    source.execute("UPDATE weather SET temp = (temp - 32) / 1.8")
    for day in range(1, 32):
        source.execute("UPDATE flights SET arr_delay = arr_delay + 1 WHERE day = %s AND origin = 'JFK'", [day])
        source.execute("DELETE FROM flights WHERE day = %s AND carrier = 'YV'", [day])


async def main_tables(copies):
    for name in TABLES:
        await copies.await_equal(f"staging.{name}", f"SELECT * FROM {name}")


async def orders(copies):
    """Orders are placed, paid and shipped; each fifth is withdrawn once it is paid."""
    source = copies.source
    source.execute("INSERT INTO orders VALUES (0, 'the first', 'placed')")
    await copies.await_equal("staging.orders", "SELECT * FROM orders")
    expected = {0: [("+I", "placed")]}
    for number in range(1, ORDERS + 1):
        source.execute("INSERT INTO orders VALUES (%s, 'model aeroplane', 'placed')", [number])
        expected[number] = [("+I", "placed"), ("-U", "placed"), ("+U", "paid")]
    source.execute("UPDATE orders SET state = 'paid' WHERE id > 0")
    for number in range(1, ORDERS + 1):
        if number % 5 == 0:
            source.execute("DELETE FROM orders WHERE id = %s", [number])
            expected[number] += [("-D", "paid")]
        else:
            source.execute("UPDATE orders SET state = 'shipped' WHERE id = %s", [number])
            expected[number] += [("-U", "paid"), ("+U", "shipped")]
    await copies.await_equal("staging.orders", "SELECT * FROM orders")
    copies.say(f"the changelog has each step of {ORDERS} orders in order", await copies.changes("staging.orders") == expected)


async def lookups(copies):
    """How soon an update is seen. The median, since other programs may hold up any of them."""
    lookuper = (await copies.table("staging.orders")).new_lookup().create_lookuper()
    times = []
    for number in range(11):
        copies.source.execute("UPDATE orders SET state = %s WHERE id = 0", [f"checked {number}"])
        start = time.monotonic()
        while (await lookuper.lookup([0]))["state"] != f"checked {number}":
            copies.jobs.check()
        times.append(time.monotonic() - start)
    print(f"  {min(times):.2f} s to {max(times):.2f} s, median {statistics.median(times):.2f} s")
    copies.say(f"a lookup sees an update within {SOON_S} s", statistics.median(times) < SOON_S)


DETAIL = """
SELECT f.month, f.day, f.sched_dep_time, f.carrier, f.flight, l.name AS airline, p.manufacturer, d.name, w.temp, f.distance,
  f.arr_delay
FROM flights f LEFT JOIN airlines l ON f.carrier = l.carrier LEFT JOIN planes p ON f.tailnum = p.tailnum
LEFT JOIN airports d ON f.dest = d.faa LEFT JOIN weather w ON f.origin = w.origin AND f.time_hour = w.time_hour
"""
SUMMARY = f"""
SELECT airline, month, COUNT(*), COUNT(arr_delay), SUM(distance), SUM(arr_delay) FROM ({DETAIL}) AS detail GROUP BY airline, month
"""


async def layers(copies):
    """Flights are corrected and struck off while the layers above them are read."""
    copies.jobs.run("layers")
    for day in range(1, 32):
        copies.source.execute("UPDATE flights SET arr_delay = arr_delay - 1 WHERE day = %s AND origin = 'JFK'", [day])
        copies.source.execute("DELETE FROM flights WHERE day = %s AND arr_time IS NULL", [day])
    await copies.await_equal("detail.flights", DETAIL)
    await copies.await_equal("summary.airlines", SUMMARY)


async def run(source, server, jobs):
    load(source)
    jobs.run("staging")
    change(source)
    copies = Copies(await flights.connect(f"localhost:{server.port}"), source, jobs)
    for part in (main_tables, orders, lookups, layers):
        start = time.monotonic()
        await part(copies)
        print(f"  {part.__name__}: {time.monotonic() - start:.1f} s", file=sys.stderr, flush=True)
    return copies.results


def give_up(*_):
    raise SystemExit(f"changes: not finished after {DEADLINE_S} s, or ended from outside")


def main():
    signal.signal(signal.SIGALRM, give_up)  # as an exception, so that all that runs is stopped
    signal.signal(signal.SIGTERM, give_up)
    signal.alarm(DEADLINE_S)
    with tempfile.TemporaryDirectory(prefix="strom-changes.") as directory, MariaDb(directory) as mariadb:
        mariadb.start()
        with Server(directory) as server, mariadb.connect(DATABASE) as source:
            server.start()
            with Flink(directory, f"localhost:{server.port}", mariadb=mariadb.flink_options()) as jobs:
                results = asyncio.run(run(source, server, jobs))
            server.stop()
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    flights.leave(all(results))


if __name__ == "__main__":
    main()
