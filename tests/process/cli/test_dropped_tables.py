"""What the command line prints about dropped tables, and which of them its options select."""

import datetime
import json
import re

import cli
import sql


def fill(server, table, key):
    sql.create(server, table, ["k INT"])
    cli.write(server, "append", table, [{"k": key}])


def notices(server, *arguments):
    """Returns the standard error of a command that succeeds and prints nothing else."""
    done = cli.run(server, *arguments)
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
    return done.stderr


def dropped(server, *arguments):
    return json.loads(cli.strom(server, "table", "list", "--dropped", "--output", "json", *arguments))


def test_drops_of_one_name_are_listed_undropped_and_purged_by_id(server):
    for key in range(3):
        fill(server, "t", key)
        said = notices(server, "table", "drop", "t")
    newest, middle, oldest = dropped(server)
    assert said == f"note: dropped table fluss.t; `strom table undrop` can undo this for 1 d, until {newest['deadline']}\n"
    times = [datetime.datetime.fromisoformat(newest[name]) for name in ("dropped", "deadline")]
    assert times[1] - times[0] == datetime.timedelta(days=1)
    assert newest["local_bytes"] > 0 and not newest["lake"] and not newest["incomplete"]
    assert re.search(rf"fluss.t +{middle['id']} +{middle['dropped']} +{middle['deadline']} +{middle['local_bytes']} ",
                     cli.strom(server, "table", "list", "--dropped"))

    assert f"with ID {oldest['id']}" in notices(server, "table", "undrop", "t", "--id", oldest["id"])
    assert cli.scan(server, "t") == [{"k": 0}]
    assert "already exists" in cli.failure(server, "table", "undrop", "t")
    assert notices(server, "table", "purge", "t", "--id", newest["id"]) == f"purged table fluss.t with ID {newest['id']}\n"
    assert cli.scan(server, "t") == [{"k": 0}]
    assert notices(server, "table", "drop", "t", "--purge") == ""
    assert dropped(server) == [middle]
    notices(server, "table", "undrop", "t")
    assert cli.scan(server, "t") == [{"k": 1}]
    for command in ("undrop", "purge"):
        assert "table list --dropped" in cli.failure(server, "table", command, "absent")
    assert notices(server, "table", "drop", "absent", "--if-exists") == ""


def test_a_cascade_keeps_the_tables_unless_it_purges(server):
    cli.strom(server, "database", "create", "shop")
    for key, table in enumerate(["shop.a", "shop.b"]):
        fill(server, table, key)
    assert "dropped tables shop.a, shop.b; " in notices(server, "database", "drop", "shop", "--cascade")
    assert [one["table"] for one in dropped(server, "shop")] == ["a", "b"] and dropped(server, "fluss") == []
    assert "database shop was undropped too" in notices(server, "table", "undrop", "shop.b")
    assert cli.scan(server, "shop.b") == [{"k": 1}]
    assert "requires --cascade" in cli.run(server, "database", "drop", "shop", "--purge").stderr
    assert notices(server, "database", "drop", "shop", "--cascade", "--purge") == ""
    assert [one["table"] for one in dropped(server)] == ["a"]


def test_a_drop_that_is_not_kept_says_so(make_server):
    server = make_server({"strom.drop.keep-time": "0s"}).start()
    fill(server, "t", 1)
    assert "cannot be undone" in notices(server, "table", "drop", "t")
    assert dropped(server) == []
