"""`migrate.py DATABASE_JSON APP...` applies a Django project's migrations one by one, and keeps rows in its tables.

It is a JsonTool whose requests are lists of a method of Project and its arguments.
"""

import contextlib
import datetime
import itertools
import json
import sys
import uuid

import django
import pymysql
from django.conf import settings
from django.db import IntegrityError, connection
from django.db.migrations.executor import MigrationExecutor

ROWS, UNREFERENCED = 4, -1


def value_of(field, number):
    """Returns a value that differs from those of other numbers, since a later migration may make the column unique."""
    # Wagtail's data migrations expect a page's ID, a child of the root, a known permission, and a query that two tables have.
    expected = {"object_id": 2 + number % ROWS, "path": f"0001{number}", "permission_type": "add", "query": 1}
    if field.name in expected:
        return expected[field.name]
    if field.is_relation:
        keys = list(field.related_model._base_manager.order_by("pk").values_list(field.target_field.attname, flat=True))
        keys = [key for key in keys if key != UNREFERENCED]
        keys = keys[1:] or keys  # Data migrations attach rows of their own to the root page.
        return keys[number % len(keys)] if keys else None
    kind = field.get_internal_type()
    if kind.endswith(("IntegerField", "FloatField")):
        return number
    if kind in ("CharField", "SlugField", "FileField"):
        return str(number)[-field.max_length :]
    document = {"title": f"é{number}", "content_type": 1}  # Data migrations read these members.
    return {
        "BooleanField": number % 2 == 0,
        "DateField": datetime.date(2020, 1, 1) + datetime.timedelta(days=number),
        "DateTimeField": datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(seconds=number / 7),
        "JSONField": document,
        "TextField": json.dumps(document, indent=1),  # Some become JSON columns, which changes their spaces.
        "UUIDField": uuid.UUID(int=number, version=4),
    }.get(kind, field.get_default())


class Project:
    def __init__(self):
        self.executor = MigrationExecutor(connection)
        self.pending = [migration for migration, _ in self.executor.migration_plan(self.executor.loader.graph.leaf_nodes())]
        self.state = self.executor._create_project_state()
        self.numbers = itertools.count(1000)
        self.filled = {}  # the columns that each table had when it last got rows

    def migrate(self):
        """Applies the next migration and returns its name, or None after the last."""
        if not self.pending:
            return None
        migration = self.pending.pop(0)
        self.state = self.executor.apply_migration(self.state, migration)
        return str(migration)

    def fill(self):
        """Adds rows to the tables that are new or have other columns than before, and returns their names."""
        changed = []
        models = sorted(self.state.apps.get_models(include_auto_created=True), key=lambda model: model._meta.db_table)
        for model in models * 3:  # A child can precede its parent.
            table, fields = model._meta.db_table, model._meta.local_concrete_fields
            columns = [(field.column, field.db_type(connection), field.null) for field in fields]
            if table == "wagtailsearch_indexentry" and not hasattr(model, "body"):
                continue  # The migration that adds this column needs an empty table.
            if model._meta.can_migrate(connection) and self.filled.get(table) != columns:
                self._insert(model, itertools.islice(self.numbers, 1 if table in self.filled else ROWS))
                if model._base_manager.exists():
                    self.filled[table] = columns
                    changed.append(table)
        return changed

    def add_unreferenced_row(self, table):
        """Returns the key of a new row that no foreign key will refer to."""
        [model] = [model for model in self.state.apps.get_models() if model._meta.db_table == table and not model._meta.proxy]
        self._insert(model, [9999], pk=UNREFERENCED)
        return UNREFERENCED

    def _insert(self, model, numbers, **key):
        fields = [field for field in model._meta.concrete_fields if field is not model._meta.auto_field]
        for number in numbers:
            with contextlib.suppress(IntegrityError):
                values = {field.attname: value_of(field, number) for field in fields}
                model(**values, **key).save_base(raw=True, force_insert=True)


def main():
    responses, sys.stdout = sys.stdout, sys.stderr
    pymysql.install_as_MySQLdb()
    settings.configure(
        DATABASES={"default": json.loads(sys.argv[1])},
        INSTALLED_APPS=sys.argv[2:],
        SECRET_KEY="test",
        STATIC_URL="/static/",
        TIME_ZONE="UTC",
        WAGTAIL_ENABLE_UPDATE_CHECK=False,
    )
    django.setup()
    project = Project()
    for line in sys.stdin:
        method, *arguments = json.loads(line)
        print(json.dumps({"result": getattr(project, method)(*arguments)}), file=responses, flush=True)


if __name__ == "__main__":
    main()
