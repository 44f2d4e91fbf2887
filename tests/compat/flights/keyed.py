"""The airlines, airports, planes and hours of weather beside the flights, as primary-key tables.

They are written, changed and deleted; what lookups, limited scans and the changelog give is compared with the source, value
by value. Weather is keyed by its moment: when summer time ends, its calendar columns name an hour twice. It is in one bucket,
since pyfluss looks for such keys in other buckets than the Java client (docs/reference/compat.md).
"""

import asyncio
import os

import fluss
import pyarrow as pa
import pyarrow.csv

import flights

TEXT, NUMBER, AMOUNT, MOMENT = pa.string(), pa.int32(), pa.float64(), pa.timestamp("ms", tz="UTC")
TABLES = {  # name: (key, buckets, columns)
    "airlines": (["carrier"], 1, {"carrier": TEXT, "name": TEXT}),
    "airports": (
        ["faa"],
        1,
        {"faa": TEXT, "name": TEXT, "lat": AMOUNT, "lon": AMOUNT, "alt": NUMBER, "tz": NUMBER}
        | {"dst": TEXT, "tzone": TEXT},
    ),
    "planes": (
        ["tailnum"],
        2,
        {"tailnum": TEXT, "year": NUMBER, "type": TEXT, "manufacturer": TEXT, "model": TEXT}
        | {"engines": NUMBER, "seats": NUMBER, "speed": NUMBER, "engine": TEXT},
    ),
    "weather": (
        ["origin", "time_hour"],
        1,
        {"origin": TEXT, "year": NUMBER, "month": NUMBER, "day": NUMBER, "hour": NUMBER, "temp": AMOUNT, "dewp": AMOUNT}
        | {"humid": AMOUNT, "wind_dir": NUMBER, "wind_speed": AMOUNT, "wind_gust": AMOUNT, "precip": AMOUNT}
        | {"pressure": AMOUNT, "visib": AMOUNT, "time_hour": MOMENT},
    ),
}
LOOKUPERS, LOOKUPS = 128, 4000


class Keyed:
    """One of the tables: on the server, and beside it the rows that it must hold, by key."""

    def __init__(self, name):
        self.name = name
        self.key, self.buckets, self.columns = TABLES[name]
        self.table = None
        options = pyarrow.csv.ConvertOptions(column_types=self.columns, strings_can_be_null=True, null_values=["NA"])
        file = os.path.join(os.path.dirname(flights.data_file()), f"{name}.csv")
        self.rows = self.by_key(pyarrow.csv.read_csv(file, convert_options=options).to_pylist())

    def key_of(self, row):
        return tuple(row[column] for column in self.key)

    def by_key(self, rows):
        found = {self.key_of(row): row for row in rows}
        assert len(found) == len(rows), f"{self.name}: {len(rows) - len(found)} keys are there twice"
        return found

    async def create(self, admin, database):
        fields = [pa.field(name, of, nullable=name not in self.key) for name, of in self.columns.items()]
        schema = fluss.Schema(pa.schema(fields), primary_keys=self.key)
        await admin.create_database(database, ignore_if_exists=True)
        await admin.create_table(
            fluss.TablePath(database, self.name), fluss.TableDescriptor(schema, bucket_count=self.buckets)
        )

    async def open(self, connection, database):
        self.table = await connection.get_table(fluss.TablePath(database, self.name))

    async def write(self):
        """Every row that must be there, whatever is."""
        async with self.table.new_upsert().create_writer() as writer:
            for row in self.rows.values():
                writer.upsert(row)

    async def update(self, column, change):
        """Partial updates: `change` makes a column's new value of a row."""
        target = self.table.new_upsert().partial_update_by_name([*self.key, column])
        async with target.create_writer() as writer:
            for row in self.rows.values():
                row[column] = change(row)
                writer.upsert({name: row[name] for name in [*self.key, column]})

    async def delete(self, condition):
        """Returns the keys that are gone."""
        gone = [key for key, row in self.rows.items() if condition(row)]
        async with self.table.new_upsert().create_writer() as writer:
            for key in gone:
                writer.delete(key)
                del self.rows[key]
        return gone

    async def looked_up(self, keys):
        """A Lookuper asks for one key at a time, and waits for others to travel with, so there are many."""
        keys, found = list(keys), {}

        async def share(first):
            lookuper = self.table.new_lookup().create_lookuper()
            for key in keys[first::LOOKUPERS]:
                found[key] = await lookuper.lookup(key)

        await asyncio.gather(*map(share, range(LOOKUPERS)))
        return found

    async def some_looked_up(self):
        """Rows from all over the table, and whether they are as they must be; scans read every row."""
        keys = list(self.rows)[:: len(self.rows) // LOOKUPS + 1]
        return len(keys), await self.looked_up(keys) == {key: self.rows[key] for key in keys}

    async def scanned(self):
        table_id, rows = self.table.get_table_info().table_id, []
        for bucket in range(self.buckets):
            scan = self.table.new_scan().limit(1_000_000)
            rows += (await scan.create_bucket_batch_scanner(fluss.TableBucket(table_id, bucket)).to_arrow()).to_pylist()
        return self.by_key(rows)

    async def replayed(self, admin):
        """What the changelog leaves, and how many changes it has."""
        ends = await admin.list_offsets(
            self.table.get_table_path(), list(range(self.buckets)), fluss.OffsetSpec.latest()
        )
        scanner = await self.table.new_scan().create_log_scanner()
        scanner.subscribe_buckets({bucket: fluss.EARLIEST_OFFSET for bucket in ends})
        rows, position = {}, dict.fromkeys(ends, 0)
        while position != ends:
            for bucket, records in (await scanner.poll(200)).items():
                position[bucket.bucket_id] = records[-1].offset + 1
                for record in records:
                    replay(rows, self.key_of(record.row), record)
        return rows, sum(ends.values())


def replay(rows, key, record):
    change = record.change_type.short_string()
    if change in ("-U", "-D"):
        before = rows.pop(key, None)
        assert before == record.row, f"offset {record.offset} says that {before} was {record.row}"
    else:
        assert key not in rows, f"offset {record.offset} adds {record.row} to {rows[key]}"
        rows[key] = record.row


async def lookups(tables, say, _):
    for keyed in tables:
        count, equal = await keyed.some_looked_up()
        yield say(f"{keyed.name}: {count} rows by {', '.join(keyed.key)}", equal)


async def changes(tables, say, _):
    """Degrees Celsius, airports in summer time, and no planes of unknown age."""
    _, airports, planes, weather = tables
    await weather.update("temp", lambda row: None if row["temp"] is None else (row["temp"] - 32) / 1.8)
    for row in airports.rows.values():
        row["tz"] += row["dst"] == "A"
    await airports.write()
    gone = await planes.delete(lambda row: row["year"] is None)
    yield say(f"planes: {len(gone)} deleted", await planes.looked_up(gone) == dict.fromkeys(gone))
    for keyed in (airports, planes, weather):
        count, equal = await keyed.some_looked_up()
        yield say(f"{keyed.name}: {count} rows after the changes", equal)


async def scans(tables, say, _):
    for keyed in tables:
        found = await keyed.scanned()
        yield say(f"{keyed.name}: {len(found)} rows", found == keyed.rows)


async def changelogs(tables, say, admin):
    for keyed in tables:
        found, count = await keyed.replayed(admin)
        yield say(f"{keyed.name}: {count} changes leave {len(found)} rows", found == keyed.rows)


CASES = {"keyed_lookups": lookups, "keyed_changes": changes, "keyed_scans": scans, "keyed_changelogs": changelogs}


def say_equal(what, equal):
    print(f"  {what}, every value equal to the source: {equal}", flush=True)
    return equal


async def load(connection, database, tables):
    for keyed in tables:
        await keyed.create(connection.get_admin(), database)
        await keyed.open(connection, database)
        await keyed.write()


async def verify(connection, database, tables):
    """Prints a case for each way of reading; returns whether all was equal."""
    good = True
    for keyed in tables:
        await keyed.open(connection, database)
    for name, function in CASES.items():
        print(f"case {name}", flush=True)
        async for equal in function(tables, say_equal, connection.get_admin()):
            good = equal and good
    return good
