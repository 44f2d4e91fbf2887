"""What happens to a source database besides transactions, for the model test. Each event tells the model what it may cause."""

import abc
import itertools

from ingest_model import UNTOUCHED, Type, decimals, integers, texts

NUMBER = Type("int", "INT", integers(16))
RETYPED = [Type("varchar(30)", "STRING", texts(9)), Type("decimal(14, 4)", "DECIMAL(14, 4)", decimals(14, 4))]
PARTITION_IDS = 1000  # The first partition has the rows that transactions change.


class Events(abc.ABC):
    partitioning: str  # the clause for Workload.add_table()

    def __init__(self, run):
        self.run, self.pipeline, self.workload = run, run.pipeline, run.workload
        self.chance, self.execute, self.dialect = run.workload.chance, run.workload.execute, run.workload.dialect
        self.lasting = list(self.workload.tables)  # They keep their names and their untouched rows.
        self.transient = [self.workload.add_table(["id"], self.chance.sample(self.dialect.types, 2)) for _ in range(2)]
        self.partitioned = self.workload.add_table(["id"], [], self.partitioning)
        self.partition_starts, self.partitions = itertools.count(PARTITION_IDS, PARTITION_IDS), []
        self.gone = []  # the names of dropped and renamed tables
        self.add_partition()
        self.execute("CREATE TABLE family0 (id int PRIMARY KEY, parent int)")
        self.execute("INSERT INTO family0 (id) VALUES (0), (1), (2), (3)")
        for level, action, parents in ((1, "CASCADE", 4), (2, "SET NULL", 500)):
            reference = f"FOREIGN KEY (parent) REFERENCES family{level - 1} (id) ON DELETE {action} ON UPDATE CASCADE"
            self.execute(f"CREATE TABLE family{level} (id int PRIMARY KEY, parent int, {reference})")
            self.execute(f"INSERT INTO family{level} VALUES " + ",".join(f"({id_}, {id_ % parents})" for id_ in range(500)))

    def ordinary(self):
        """Returns the events that can happen in any state of the pipeline."""
        return [
            *(self.change_no_row, self.workload.change_schema, self.add_default, self.rename_column, self.exchange_names),
            *(self.drop_column, self.replace_column, self.retype_column, self.rewrite_values, self.swap_table, self.truncate),
            *(self.add_partition, self.remove_partition, self.drop_table, self.rename_table, self.cascade),
            *(self.commit_in_two_phases, self.run.resync_table, self.run.kill_source),
        ]

    def solitary(self):
        """Returns the events that need a running pipeline that has caught up."""
        return [self.fail_over, self.lose_log]

    def verify(self):
        """Checks the tables that the workload does not know."""
        for name in ("family0", "family1", "family2"):
            self.execute(f"SELECT id, parent FROM {name} ORDER BY id")
            assert [(row["id"], row["parent"]) for row in self.pipeline.rows(name)] == list(self.workload.cursor.fetchall()), name
        for name in self.gone:
            assert self.pipeline.tables()[name]["source_gone"]
            assert {row["id"] for row in self.pipeline.rows(name)} >= set(UNTOUCHED), name

    def allow_gaps(self):
        for table in self.workload.tables:
            table.had_gap = True

    def rewritten_table(self):
        table = self.chance.choice([*self.lasting, self.partitioned])
        table.was_rewritten = True
        return table

    def column_of(self, table, kind=None, besides=None):
        """Returns a random column that fits, which it adds and fills if there is none."""
        if names := [name for name, other in table.columns.items() if kind in (None, other) and name != besides]:
            return self.chance.choice(names)
        name = self.workload.add_column(table, kind or NUMBER, "DEFAULT 3")
        self.workload.transact(3)
        return name

    def change_no_row(self):
        table = self.chance.choice(self.lasting)
        self.workload.add_column(table, NUMBER, "DEFAULT NULL")
        self.execute(
            f"CREATE INDEX by_version ON {table.name} (version)",
            f"ALTER TABLE {table.name} ALTER version SET DEFAULT 1",
            *self.maintenance(table.name),
        )

    def add_default(self):
        self.workload.add_column(self.rewritten_table(), self.chance.choice([NUMBER, *RETYPED]), "DEFAULT '7'")

    def rename(self, table, old, new):
        self.execute(f"ALTER TABLE {table.name} RENAME COLUMN {old} TO {new}")
        table.columns[new] = table.columns.pop(old)

    def rename_column(self):
        table = self.rewritten_table()
        self.rename(table, self.column_of(table), next(table.column_names))

    def exchange_names(self):
        table = self.rewritten_table()
        first = self.column_of(table)
        second = self.column_of(table, besides=first)
        for old, new in ((first, "aside"), (second, first), ("aside", second)):
            self.rename(table, old, new)

    def drop_column(self):
        table = self.rewritten_table()
        name = self.column_of(table)
        self.execute(f"ALTER TABLE {table.name} DROP COLUMN {name}")
        del table.columns[name]

    def replace_column(self):
        """The catalog then shows the same name and type, but the values are gone."""
        table = self.rewritten_table()
        name = self.column_of(table)
        self.execute(f"ALTER TABLE {table.name} DROP {name}", f"ALTER TABLE {table.name} ADD {name} {table.columns[name].source}")

    def retype(self, table, name, new_type):
        self.execute(self.dialect.widen.format(table=table.name, column=name, type=new_type))

    def retype_column(self):
        table = self.rewritten_table()
        name = self.column_of(table, NUMBER)
        table.columns[name] = self.chance.choice(RETYPED)
        self.retype(table, name, table.columns[name].source)

    def rewrite_values(self):
        """Rounds a column's values, and restores its type."""
        table = self.rewritten_table()
        name = self.column_of(table, RETYPED[1])
        self.retype(table, name, "decimal(14, 1)")
        self.retype(table, name, RETYPED[1].source)

    def forget_rows(self, table, keys):
        table.had_gap = True
        for key in keys:
            table.changes[key].append(("delete", table.versions.pop(key)))

    def swap_table(self):
        """The new table lacks a few rows. It is built where the pipeline does not look."""
        table = self.chance.choice(self.lasting)
        self.execute(*self.swap(table.name, f"SELECT * FROM {table.name} WHERE id NOT BETWEEN 0 AND 3"))
        self.forget_rows(table, [key for key in table.versions if key[-1] <= 3])

    def truncate(self):
        table = self.chance.choice(self.transient)
        self.execute(f"TRUNCATE TABLE {table.name}")
        self.forget_rows(table, list(table.versions))
        self.workload.add_untouched_rows(table)

    def add_partition(self):
        """It has more rows than a repair may delete without a cause."""
        first = next(self.partition_starts)
        self.partitions.append(f"p{first}")
        rows = "(id, version) VALUES " + ",".join(f"({id_}, 0)" for id_ in range(first, first + 150))
        self.execute(*self.attach(self.partitioned.name, f"p{first}", range(first, first + PARTITION_IDS), rows))

    def remove_partition(self):
        self.execute(self.chance.choice(self.removals(self.partitioned.name, self.partitions.pop(0))))

    def drop_table(self):
        table = self.transient.pop(0)
        self.execute(f"DROP TABLE {table.name}")
        self.workload.tables.remove(table)
        self.gone.append(table.name)

    def rename_table(self):
        table, name = self.transient[-1], next(self.workload.table_names)
        self.execute(f"ALTER TABLE {table.name} RENAME TO {name}")
        self.gone.append(table.name)
        table.name, table.checked = name, None

    def cascade(self):
        self.execute("DELETE FROM family0 WHERE id = 0", "UPDATE family0 SET id = 9 WHERE id = 1")

    def fail_over(self):
        self.workload.transact(5)
        self.promote()
        self.workload.reconnect()

    def lose_log(self):
        self.allow_gaps()
        with self.run.paused():
            self.workload.transact(10)
            self.discard_log()

    @abc.abstractmethod
    def maintenance(self, table):
        """Returns statements that comment on the table and rebuild it."""

    @abc.abstractmethod
    def swap(self, table, query):
        """Returns statements that replace the table with one that has the query's rows."""

    @abc.abstractmethod
    def attach(self, table, partition, ids, rows):
        """Returns statements that fill a table with the rows, and make it a partition."""

    @abc.abstractmethod
    def removals(self, table, partition):
        """Returns alternative statements that each remove the partition's rows."""

    @abc.abstractmethod
    def commit_in_two_phases(self):
        """Prepares transactions, and commits most of them."""

    @abc.abstractmethod
    def promote(self):
        """Turns the server into a promoted copy of itself, at the same address."""

    @abc.abstractmethod
    def discard_log(self):
        """Makes the server remove the log that the paused pipeline needs."""
