// Integrity checks of a RocksDB's files that need no open database. They read from the disk, not from a
// cache. All block, on any thread. Errors: kCorruptRecord with the reason; any other code means that the file
// could not be read, which says nothing about its content. Format: docs/formats/kv-state.md.
#pragma once

#include <string>

#include "async/disk.h"
#include "kv/mark_file.h"

namespace strom::kv {

std::string manifest_name(uint64_t number);

// Verifies the checksum of every block of an SST file.
Status verify_sst(const std::string& path);

// Calls `visit` with each stored value of the RocksDB in `directory`, without changing a file.
Status read_stored_values(const std::string& directory, const std::function<void(ByteView)>& visit);

// The file exists and has this size.
Status verify_size(async::Disk& disk, const std::string& path, uint64_t size);

// The MANIFEST in `directory` with the number of `expected` starts with the bytes that `expected` describes.
Status verify_manifest(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected);

// CURRENT names that MANIFEST, which is intact, or a later one. A later one lists all files in its first
// records, and RocksDB does not open it without them.
Status verify_current(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected);

// The MANIFEST of a checkpoint is a prefix of the intact one in `directory`.
Status verify_manifest_copy(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected,
                            const std::string& checkpoint);

}  // namespace strom::kv
