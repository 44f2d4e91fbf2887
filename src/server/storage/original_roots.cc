#include "server/storage/original_roots.h"

#include <sstream>

#include "base/object_stores.h"
#include "fs/uri.h"
#include "model/node_paths.h"
#include "server/storage/archive.h"

namespace strom::server {

namespace {

constexpr int64_t kRestoreEpochStep = 10'000;

// Returns the coordinator epoch in the index of a root's descriptors, if it has one.
async::Task<Result<std::optional<int64_t>>> described_epoch(fs::FileSystem& files, async::EventLoop& loop,
                                                            std::string root, async::Deadline deadline) {
  const auto index =
      STROM_CO_TRY(co_await backup::read_archive(files, loop, root + "/strom/descriptors/index", deadline));
  if (!index) co_return std::optional<int64_t>();
  co_return backup::parse_decimal(backup::data_of(*index, model::node_paths::kCoordinatorEpoch));
}

}  // namespace

// A cluster that has moved goes on with the next epoch. A copy first runs with the epoch of its restore.
async::Task<Result<bool>> looks_like_original(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                              async::Deadline deadline) {
  const auto theirs = STROM_CO_TRY(co_await described_epoch(files, loop, root, deadline));
  if (!theirs) co_return false;
  int64_t ours =
      STROM_CO_TRY(co_await described_epoch(files, loop, files.root(), deadline)).value_or(*theirs);
  std::optional<int64_t> restored;  // the first restore since then
  for (const auto& file : STROM_CO_TRY(co_await files.list(loop, files.root() + "/wal/restores", deadline))) {
    const int64_t epoch = backup::parse_decimal(file.name).value_or(-1);
    if (epoch > *theirs && !restored) restored = epoch;
    ours = std::max(ours, epoch);
  }
  if (ours < *theirs + kRestoreEpochStep / 2) co_return ours < *theirs || restored.has_value();
  const int64_t moved_for = restored.value_or(0) - kRestoreEpochStep - *theirs;
  co_return moved_for <= 0 || moved_for >= kRestoreEpochStep / 2;
}

std::string canonical_location(const fs::FileSystem& files, const std::string& uri) {
  const Result<std::string> resolved = files.resolve_root(uri);
  return canonical_uri(resolved.ok() ? *resolved : uri);
}

std::vector<std::string> split_locations(std::string_view lines) {
  std::vector<std::string> locations;
  std::istringstream in{std::string(lines)};
  for (std::string line; std::getline(in, line);) {
    if (!line.empty()) locations.push_back(line);
  }
  return locations;
}

}  // namespace strom::server
