"""strom dump: prints what servers leave on disk, says where it is damaged, and changes nothing."""
import hashlib
import json
import pathlib
import struct

import wire
from harness import case, expect
from server import ROOT, Server, command

GOLDEN = ROOT / "tests/golden"
ROWS = [{"a": 1, "b": "a"}, {"a": 2, "b": None}]  # of the golden batches of the table `pair`
FIRST = "00000000000000000000"


def dump(file, *arguments, status=0):
    """The JSON document."""
    found, out, error = command("dump", "--output", "json", *arguments, str(file))
    assert found == status, f"{file}: status {found}, expected {status}: {error}{out}"
    return json.loads(out)


def refused(file, *arguments):
    status, out, error = command("dump", *arguments, str(file))
    assert status != 0 and not out and error.count("\n") == 1, (status, out, error)
    return error


def fingerprint(directory):
    """Of all files below, their content included."""
    return {str(file): hashlib.sha256(file.read_bytes()).hexdigest() for file in directory.rglob("*") if file.is_file()}


def write(directory, name, *parts):
    file = pathlib.Path(directory) / name
    file.write_bytes(b"".join(parts))
    return file


def golden_batch(name, base=0):
    batch = bytes.fromhex((GOLDEN / f"log_batch/{name}.hex").read_text())
    return struct.pack("<q", base) + batch[8:]


def pair_schema(directory):
    tables = map(json.loads, (GOLDEN / "tables/tables.jsonl").read_text().splitlines())
    schema = next(table["schema"] for table in tables if table["name"] == "pair")
    return str(write(directory, "schema.json", json.dumps(schema).encode()))


@case()
def a_data_directory(directory):
    """Every file that a server writes is known and whole, tells what was appended, and is as it was afterwards; a server
    may be using it."""
    with Server(directory).with_options({"log.segment.file-size": "4kb", "log.index.interval-size": "256b"}) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            client.create_table("db.t")
            table = client.table_id("db.t")
            client.wait_until_served(table)
            writer = client.init_writer("db.t")
            for number in range(100):
                client.produce(table, wire.indexed_batch([(number, "x" * 50), (number, None)], writer, number))
        data = directory / pathlib.Path("data")
        log = data / f"db/t-{table}/log-0"
        live = [row["row"] for file in sorted(log.glob("*.log")) for batch in dump(file, "--rows")["batches"]
                for row in batch["rows"]]
        assert live == [row for number in range(100) for row in ({"a": number, "b": "x" * 50}, {"a": number, "b": None})]
        server.stop()

        before = fingerprint(data)
        found = {file.name: dump(file) for file in data.rglob("*")
                 if file.is_file() and "metadata.store" not in file.parts}
        nodes = {node["path"]: node["data"] for node in dump(data / "metadata.store")["nodes"]}
        assert fingerprint(data) == before

    assert nodes["/metadata/databases/db/tables/t"]["table_id"] == table
    assert {"path": "/metadata/databases/db/tables/t", "data": nodes["/metadata/databases/db/tables/t"]} in found["table-0"]["nodes"]
    segments = [found[file.name] for file in sorted(log.glob("*.log"))]
    batches = [batch for segment in segments for batch in segment["batches"]]
    assert [(batch["base_offset"], batch["sequence"]) for batch in batches] == [(2 * number, number) for number in range(100)]
    assert all(batch["writer_id"] == writer and batch["records"] == 2 for batch in batches)
    assert len(segments) > 1 and segments[-1]["end_offset"] == 200
    for place in (found[f"{FIRST}.index"]["entries"], found[f"{FIRST}.timeindex"]["entries"]):
        assert place
    positions = {batch["position"]: batch["last_offset"] for batch in segments[0]["batches"]}
    assert all(positions[entry["position"]] == entry["last_offset"] for entry in found[f"{FIRST}.index"]["entries"])
    for name in ("recovery-point-offset-checkpoint", "high-watermark-checkpoint"):
        assert {"table_id": table, "partition_id": None, "bucket": 0, "offset": 200} in found[name]["buckets"], found[name]
    snapshot = found[f"{200:020}.writer_snapshot"]
    assert [batch["sequence"] for batch in snapshot["batches"]] == [95, 96, 97, 98, 99], snapshot
    assert found["disk.properties"]["server_id"] == 0
    assert found[".strom_incarnation"]["started"] == found[".strom_incarnation"]["intact_since"], found
    assert found[".fluss_cleanshutdown"]["kind"] == found[".lock"]["kind"] == "marker"


@case()
def journal_restores_segments(directory):
    """A journal lists its appends, and a start replays them into segments that lost their unsynced bytes."""
    options = {"strom.log.sync-before-ack": "true", "strom.shards": "1"}
    batch = wire.indexed_batch([(1, "row")])
    with Server(directory).with_options(options).start() as server:
        with server.client() as client:
            client.create_database("db")
            table = client.new_table("db.t", buckets=3)
            parts = b"".join(wire.blob(4, wire.number(2, bucket) + wire.blob(3, batch)) for bucket in range(3))
            client.send(wire.PRODUCE_LOG, wire.number(1, -1) + wire.number(2, table) + wire.number(3, 10_000) + parts)
            for bucket in wire.answer(client.receive())[1]:
                wire.bucket_answer(bucket, error=3)
        server.kill()
        [journal] = pathlib.Path(directory).rglob(".strom_journal.0")
        appends = dump(journal)["appends"]
        assert [(entry["position"], entry["bytes"]) for entry in appends] == 3 * [(0, len(batch))], appends
        for entry in appends:
            (journal.parent / entry["segment"]).write_bytes(b"")
        with server.start().client() as client:
            assert [len(client.fetch(table, 0, bucket=bucket)) for bucket in range(3)] == 3 * [len(batch)]
        server.stop()
        assert not journal.exists()


@case()
def files_of_fluss(directory):
    """What Fluss writes: its batches in all log formats, its padded indexes, its snapshots. A file is known by its name, or
    by its content."""
    schema = pair_schema(directory)
    for log_format in ("arrow", "indexed", "compacted"):
        copy = write(directory, f"copy-of-{log_format}", golden_batch(log_format, 40), golden_batch(log_format, 42))
        found = dump(copy, "--rows", "--schema", schema, "--log-format", log_format)
        assert [row["row"] for batch in found["batches"] for row in batch["rows"]] == 2 * ROWS, found
        assert [row["offset"] for batch in found["batches"] for row in batch["rows"]] == [40, 41, 42, 43], found

    index = write(directory, f"{40:020}.index", struct.pack(">iiii", 3, 100, 5, 200), bytes(8 * 100))
    assert dump(index)["entries"] == [{"last_offset": 43, "position": 100}, {"last_offset": 45, "position": 200}]
    times = write(directory, f"{40:020}.timeindex", struct.pack(">qi", 1_700_000_000_000, 2), bytes(12 * 100))
    assert dump(times)["entries"] == [{"timestamp": "2023-11-14 22:13:20Z", "base_offset": 42}]
    entry = {"writer_id": 1, "last_batch_sequence": 5, "last_batch_base_offset": 99, "offset_delta": 9,
             "last_batch_timestamp": 17000}
    snapshot = write(directory, "snapshot", json.dumps({"version": 1, "writer_id_entries": [entry]}).encode())
    assert dump(snapshot)["batches"] == [{"writer_id": 1, "sequence": 5, "base_offset": 90, "last_offset": 99,
                                          "timestamp": "1970-01-01 00:00:17Z"}]
    checkpoint = write(directory, "checkpoint", b"0\n1\n150001 7 1 5\n")
    assert dump(checkpoint)["buckets"] == [{"table_id": 150001, "partition_id": 7, "bucket": 1, "offset": 5}]


@case()
def snapshots_of_tables(directory):
    """The description, and whether its files are whole: known by its name, or by its content."""
    table = write(directory, "a", b"123456789")
    description = json.loads((GOLDEN / "json/node_kv_snapshot.txt").read_text().splitlines()[0])
    files = description["kv_snapshot_handle"]
    files["shared_file_handles"] = [
        {"kv_file_handle": {"path": f"file:{table}", "size": 9, "crc32c": 0xE3069283}, "local_path": "000012.sst"}]
    files["private_file_handles"] = []
    document = write(directory, "_METADATA", json.dumps(description).encode())
    found = dump(document)
    assert (found["bucket"], found["log_offset"], found["rows"]) == (1, 1000, 5), found
    assert found["files"] == [{"name": "000012.sst", "shared": True, "bytes": 9, "path": f"file:{table}", "damage": None}]
    write(directory, "a", b"123456780")
    copy = write(directory, "copy", document.read_bytes())
    assert dump(copy, status=1)["files"][0]["damage"] == "checksum mismatch"
    table.unlink()
    assert dump(document, status=1)["files"][0]["damage"] == "file not found"
    files["shared_file_handles"][0]["kv_file_handle"]["path"] = "s3://bucket/kv/a"
    status, out, error = command("dump", "--output", "json", str(write(directory, "remote", json.dumps(description).encode())))
    assert (status, json.loads(out)["files"][0]["damage"]) == (0, None), (status, out, error)
    expect(error, "files in object storage were not verified: 1")


@case()
def tables_for_people(directory):
    """Without --output: a table with the names of the columns above them, and rows below their batch."""
    segment = write(directory, f"{FIRST}.log", golden_batch("arrow"))
    status, out, _ = command("dump", "--rows", "--schema", pair_schema(directory), str(segment))
    assert status == 0, status
    expect(out, r"(?m)^kind +segment$", r"(?m)^position +base_offset +last_offset +records", r"(?m)^ +0 +0 +1 +2 ",
           r'(?m)^    \{"offset":1,"change":"\+A","row":\{"a":2,"b":null\}\}$', r"(?m)^end_offset +2$")


@case()
def damage(directory):
    """Status 1, the place and the reason; what is whole around it is printed."""
    batch = golden_batch("arrow")
    size = len(batch)
    flipped = golden_batch("arrow", 2)[:-1] + bytes([batch[-1] ^ 1])
    segment = write(directory, f"{FIRST}.log", batch, flipped, golden_batch("arrow", 4), golden_batch("arrow", 9), batch[:-1])
    found = dump(segment, status=1)
    assert [entry["base_offset"] for entry in found["batches"]] == [0, 4, 9], found
    assert [(entry["position"], entry["offset"]) for entry in found["damage"]] == [(size, 2), (3 * size, 6), (4 * size, 11)]
    for entry, reason in zip(found["damage"], ("(?i)crc", "expected offset 6, found 9", f"{size - 1} follow")):
        expect(entry["reason"], reason)
    status, out, _ = command("dump", str(segment))
    assert status == 1, status
    expect(out, r"position +offset +reason", "expected offset 6, found 9")

    index = write(directory, f"{FIRST}.index", struct.pack(">iiii", 3, 100, 2, 200))
    expect(dump(index, status=1)["damage"], "byte 8")
    expect(refused(write(directory, "high-watermark-checkpoint", b"0\n2\n1 0 5\n")), "high-watermark-checkpoint is corrupt",
           "expected 2 entries, found 1")


@case()
def refusals(directory):
    """What is no file of a server, or can't be done, is refused with what was expected."""
    expect(refused(write(directory, "notes.txt", b"nothing")), r"notes\.txt", r"expected a segment")
    expect(refused(directory), "is a directory", r"metadata\.store")
    expect(refused(write(directory, "empty.index"), "--rows"), "--rows requires a log segment")
    expect(refused(write(directory, f"{FIRST}.log", golden_batch("arrow")), "--rows"), "--schema")
    expect(refused(pathlib.Path(directory) / "gone"), "gone")
