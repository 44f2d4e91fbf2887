"""Django's and Wagtail's migrations run on tables with rows, under writes and lookups, and the pipeline needs no remedy."""

import contextlib
import json
import pathlib
import random
import signal

import pytest

import postgres
from ingest_model import SEED
from json_tool import JsonTool, tool_output
from mirrored import on
from server import ROOT

SITE = pathlib.Path(__file__).with_name("django_site")
DJANGO = [f"django.contrib.{app}" for app in ("contenttypes", "auth", "admin", "sessions", "sites", "flatpages", "redirects")]
WAGTAIL = [
    *(*DJANGO, "taggit", "wagtail"),
    *(f"wagtail.{app}" for app in ("admin", "documents", "embeds", "images", "search", "snippets", "users")),
    *(f"wagtail.contrib.{app}" for app in ("forms", "redirects", "search_promotions", "simple_translation")),
]
# These tables are updated and looked up from their creation on. No migration deletes their rows or changes these columns.
BUSY = {
    "auth_user": "is_staff = NOT is_staff",
    "wagtailcore_page": "numchild = numchild + 1",
    "wagtailimages_image": "width = width + 1",
}


def project(mirror, apps):
    database = {"NAME": mirror.name, "HOST": "127.0.0.1", "PORT": mirror.source.port}
    if mirror.is_postgres:
        database |= {"ENGINE": "django.db.backends.postgresql", "USER": postgres.USER, "PASSWORD": postgres.PASSWORD}
        apps = [*apps, "django.contrib.postgres"]
    else:
        database |= {"ENGINE": "django.db.backends.mysql", "USER": "root", "OPTIONS": {"ssl_disabled": True}}
    environment = tool_output(ROOT / "tools/python_env", SITE / "requirements.txt")
    return JsonTool("Django", [f"{environment}/bin/python", SITE / "migrate.py", json.dumps(database), *apps])


def migrate(mirror, apps, after_change):
    """Creates the pipeline after the first migration, and passes the tables that each later one changes to `after_change`."""
    with project(mirror, apps) as django, contextlib.ExitStack() as traffic:
        django.send(["migrate"])
        django.send(["fill"])
        mirror.start()
        idle = dict(BUSY)
        while name := django.send(["migrate"]):
            changed = django.send(["fill"])
            print(name, changed)
            for table in idle.keys() & changed:
                # Even without a pipeline, MySQL lets an update of a referenced row time out while it rebuilds the child table.
                written = django.send(["add_unreferenced_row", table])
                keys = [key for (key,) in mirror.execute(f"SELECT id FROM {table}")]
                assert written in keys
                mirror.sync()
                traffic.enter_context(mirror.writing(table, [written], idle.pop(table), pause_s=0.1))
                traffic.enter_context(mirror.looking_up(table, keys, pause_s=0.5))
            if changed:
                after_change(changed)
        mirror.sync()
    mirror.assert_equal()
    assert [table for table in mirror.source_tables() if not mirror.execute(f"SELECT 1 FROM {table} LIMIT 1")] == []


def compare_idle_tables(mirror, changed):
    mirror.assert_equal("django_migrations", *(table for table in changed if table not in BUSY))


def test_each_migration_of_django_is_followed(mirror):
    migrate(mirror, DJANGO, lambda changed: compare_idle_tables(mirror, changed))
    assert len(mirror.rows("django_migrations")) == 23


@pytest.mark.full
@pytest.mark.timeout(1200)
def test_each_migration_of_wagtail_is_followed_and_a_resync_then_logs_nothing(mirror):
    migrate(mirror, WAGTAIL, lambda changed: compare_idle_tables(mirror, changed))
    assert len(mirror.rows("django_migrations")) > 180
    lengths = {table: mirror.changelog_length(table) for table in mirror.source_tables()}
    mirror.run("resync")
    mirror.assert_equal()
    assert {table: mirror.changelog_length(table) for table in lengths} == lengths


@pytest.mark.full
@pytest.mark.timeout(1200)
@on("postgres", "mariadb")
def test_migrations_of_wagtail_overtake_a_worker_that_is_killed(mirror):
    print(f"STROM_SEED={SEED}")
    chance = random.Random(SEED)

    def sometimes_kill(_):
        if chance.random() < 0.08:
            mirror.signal_worker(signal.SIGKILL)

    migrate(mirror, WAGTAIL, sometimes_kill)
