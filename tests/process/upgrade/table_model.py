"""A table whose expected contents follow from the commands that it is given, without asking a server."""

import cli


class TableModel:
    """Every change also goes to `server`, unless that is None. Rows have a unique `id`, and `region` is the partition key."""

    def __init__(self, server, name, columns, *arguments, keyed=False, partitioned=False, properties=None):
        self.server, self.name, self.keyed, self.partitioned = server, name, keyed, partitioned
        self.columns = dict(columns) | ({"region": "STRING"} if partitioned else {})
        self.key = ["id", "region"] if partitioned else ["id"]
        self.lake_format = (properties or {}).get("table.datalake.format")
        self.held = {}  # The rows that the server has, by ID.
        self.lake_only = {}  # The rows that only the lake has.
        self.tiered = []  # The rows of the lake table.
        self.changelog = []
        self.deleted = []
        words = [f"--column={column} {kind}" for column, kind in self.columns.items()]
        words += [f"--set={key}={value}" for key, value in (properties or {}).items()]
        words += ["--primary-key", ",".join(self.key)] if keyed else []
        words += ["--partition-by", "region"] if partitioned else []
        self._strom("table", "create", name, *words, *arguments)

    def _strom(self, *arguments):
        if self.server:
            cli.strom(self.server, *arguments)

    def _send(self, command, rows):
        if self.server:
            cli.write(self.server, command, self.name, rows)

    def _log(self, change, row):
        self.changelog.append({"_change_type": change, **row})

    def rows(self):
        """Returns the result of a union read."""
        return [*self.lake_only.values(), *self.held.values()]

    def write(self, rows):
        self._send("upsert" if self.keyed else "append", rows)
        for row in rows:
            old = self.held.get(row["id"])
            if old:
                self._log("update_before", old)
            self._log("update_after" if old else "insert", row)
            self.held[row["id"]] = row

    def delete(self, ids):
        rows = [self.held.pop(i) for i in ids]
        self._send("delete", [{column: row[column] for column in self.key} for row in rows])
        self.deleted += rows
        for row in rows:
            self._log("delete", row)

    def alter(self, add, rename, drop=(), widen=None):
        """Changes the columns in one request. `add` and `widen` map names to types, and `rename` old names to new ones."""
        words = [f"--add-column={column} {kind}" for column, kind in add.items()]
        words += [f"--rename-column={old}={new}" for old, new in rename.items()]
        words += [f"--drop-column={column}" for column in drop]
        words += [f"--modify-column={column} {kind}" for column, kind in (widen or {}).items()]
        self._strom("table", "alter", self.name, *words)

        def evolve(row):
            return {rename.get(column, column): value for column, value in row.items() if column not in drop} | dict.fromkeys(add)

        self.columns = evolve(self.columns | (widen or {})) | add
        self.held, self.lake_only = ({i: evolve(row) for i, row in rows.items()} for rows in (self.held, self.lake_only))
        self.tiered, self.changelog = ([evolve(row) for row in rows] for rows in (self.tiered, self.changelog))

    def set_properties(self, properties):
        self._strom("table", "alter", self.name, *(f"--set={key}={value}" for key, value in properties.items()))

    def rescale(self, buckets):
        self._strom("table", "alter", self.name, "--buckets", buckets)

    def sync(self):
        self._strom("lake", "sync", self.name)
        self.tiered = self.rows()

    def drop_partition(self, region):
        """Drops a partition whose rows are all in the lake."""
        self._strom("partition", "drop", self.name, f"region={region}")
        self.leave_to_lake([i for i, row in self.held.items() if row["region"] == region])

    def leave_to_lake(self, ids):
        self.lake_only |= {i: self.held.pop(i) for i in ids}

    def expire(self, ids):
        self.deleted += [self.held.pop(i) for i in ids]
