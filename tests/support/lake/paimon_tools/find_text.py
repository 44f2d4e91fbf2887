"""find_text.py DIRECTORY TEXT: prints the files that hold the text, also in compressed form.

It decodes Parquet pages, Avro blocks, the blocks of SST files, and the Zstandard and LZ4 frames of record batches.
"""

import contextlib
import io
import os
import pathlib
import re
import sys

import fastavro
import pyarrow as pa
import pyarrow.parquet as pq

FRAMES = {b"\x28\xb5\x2f\xfd": "zstd", b"\x04\x22\x4d\x18": "lz4"}
SST_MAGIC = (0x88E241B785F4CFF7).to_bytes(8, "little")
SST_TRAILER_BYTES = 5  # the compression type, where 0 is none and 4 is LZ4, and a checksum
MAX_BLOCK_BYTES = 1 << 16


def frame_end(content, start, codec):
    """Follows the headers of the frame's blocks."""
    flags = content[start + 4]
    if codec == "lz4":
        at = start + 7 + (flags & 8)
        while size := int.from_bytes(content[at:at + 4], "little"):
            at += 4 + (size & 0x7FFFFFFF) + (flags & 16) // 4
        return at + 4 + (flags & 4)
    single = flags >> 5 & 1
    at, header = start + 6 - single + (single, 2, 4, 8)[flags >> 6], 0
    while not header & 1 and at < len(content):
        header = int.from_bytes(content[at:at + 3], "little")
        at += 3 + (1 if header >> 1 & 3 == 1 else header >> 3)
    return at + (flags & 4)


def frames(content):
    for magic, codec in FRAMES.items():
        for match in re.finditer(re.escape(magic), content):
            with contextlib.suppress(OSError, IndexError):
                frame = content[match.start():frame_end(content, match.start(), codec)]
                yield pa.CompressedInputStream(pa.BufferReader(frame), codec).read()


def lz4_block(source):
    """Decodes an iterator of bytes: a size as a varint, and an LZ4 block. It stops where they turn out to be none."""
    def length(nibble):
        more = nibble == 15
        while more:
            nibble += (byte := next(source))
            more = byte == 255
        return nibble

    size, block = 0, bytearray()
    with contextlib.suppress(StopIteration, IndexError):
        for shift in (0, 7, 14):
            size |= ((byte := next(source)) & 127) << shift
            if byte < 128:
                break
        while len(block) < size <= MAX_BLOCK_BYTES:
            token = next(source)
            block.extend([next(source) for _ in range(length(token >> 4))])
            distance = next(source) | next(source) << 8
            if distance == 0:
                break
            for _ in range(length(token & 15) + 4):
                block.append(block[-distance])
    return block


def sst_blocks(content):
    """Tries every position at which a block may start, which saves parsing the index."""
    if content.endswith(SST_MAGIC):
        for start in [0, *(match.start() + SST_TRAILER_BYTES for match in re.finditer(b"[\x00\x04]", content))]:
            yield lz4_block(iter(memoryview(content)[start:]))


def decoded(content):
    if content.startswith(b"PAR1") and content.endswith(b"PAR1"):
        return str(pq.ParquetFile(io.BytesIO(content)).read(use_threads=False).to_pydict())
    return str(list(fastavro.reader(io.BytesIO(content)))) if content.startswith(b"Obj\x01") else ""


directory, text = sys.argv[1:]
for path in (pathlib.Path(parent, name) for parent, _, names in os.walk(directory) for name in names):
    with contextlib.suppress(FileNotFoundError):  # A server may be deleting files.
        found = path.read_bytes()
        if any(text.encode() in part for part in (found, *frames(found), *sst_blocks(found))) or text in decoded(found):
            print(path)
