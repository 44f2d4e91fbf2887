// Nodes: part of the metadata tree in memory, and its form as a checksummed file. Checkpoints and table
// descriptors are such files. Any thread. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "fs/file_system.h"

namespace strom::backup_copy {

// The data of each node, by path. Parents may be absent.
using Nodes = std::map<std::string, std::string, std::less<>>;

inline constexpr uint64_t kMaxArchiveBytes = uint64_t{1} << 30;

Buffer encode_archive(const Nodes& nodes);
// Fails with kCorruptRecord unless `bytes` is exactly what encode_archive() writes for valid paths.
Result<Nodes> parse_archive(ByteView bytes);
// Reads an archive file. Returns nothing if it does not exist, and kCorruptRecord if it is corrupt.
async::Task<Result<std::optional<Nodes>>> read_archive(fs::FileSystem& files, async::EventLoop& loop,
                                                       std::string path, async::Deadline deadline = {});

// Returns an empty view if there is no such node.
std::string_view data_of(const Nodes& nodes, std::string_view path);
// Returns the node at `path` and all nodes below it.
Nodes subtree(const Nodes& nodes, const std::string& path);
void erase_subtree(Nodes& nodes, const std::string& path);
// Returns the value of a counter node, or 0 if it is absent.
Result<int64_t> counter_of(const Nodes& nodes, std::string_view path);
void set_counter(Nodes& nodes, std::string_view path, int64_t value);

// Parses a non-negative decimal number of at most 18 digits.
std::optional<int64_t> parse_decimal(std::string_view text);

}  // namespace strom::backup_copy
