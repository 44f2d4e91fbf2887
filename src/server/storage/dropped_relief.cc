#include "server/storage/dropped_relief.h"

#include <ranges>
#include <set>

#include "base/logging.h"
#include "model/local_paths.h"
#include "model/replacement.h"
#include "rpc/proto/dropped.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kEarlyExpiryTimeout = std::chrono::seconds(10);
constexpr async::Duration kEarlyExpiryPause = std::chrono::seconds(2);
constexpr async::Duration kEarlyDeletionTimeout = std::chrono::minutes(1);

template <class Message>
std::string table_directory(const log::LogDirectory& directory, const Message& table) {
  return async::join_path(directory.path(), model::local_paths::table_dir(table_path(table.table_path()),
                                                                          model::TableId(table.table_id())));
}

std::vector<std::string> kept_directories(const log::LogDirectory& directory,
                                          const proto::PbReplacement& kept) {
  std::vector<std::string> paths;
  for (const proto::PbKeptPartition& partition : kept.partitions()) {
    paths.push_back(async::join_path(
        directory.path(), model::local_paths::partition_dir({table_path(kept.table_path()), partition.name()},
                                                            model::TableId(kept.table_id()),
                                                            model::PartitionId(partition.id()))));
  }
  return paths;
}

// The disk is judged again only when a table's replicas are gone, or the next table would go needlessly.
Task<void> await_removal(async::Runtime& runtime, async::TaskScope& scope, std::string path) {
  const async::Instant limit = scope.loop().now() + kEarlyDeletionTimeout;
  const auto exists = [&] { return runtime.disk().may_exist(path); };
  while (!scope.stopping() && scope.loop().now() < limit) {
    if (!co_await async::run_on(runtime.pool(), scope.loop(), exists)) break;
    co_await async::sleep_for(scope.loop(), kEarlyExpiryPause, &scope.stop_source());
  }
}

// Blocks. What cannot be read counts as empty.
uint64_t bytes_below(async::Disk& disk, const std::string& directory) {
  const auto entries = disk.list(directory);
  if (!entries.ok()) return 0;
  uint64_t bytes = 0;
  for (const async::DirectoryEntry& entry : *entries) {
    const std::string path = async::join_path(directory, entry.name);
    if (entry.is_directory) {
      bytes += bytes_below(disk, path);
    } else if (const auto file = disk.open(path, async::OpenMode::kRead); file.ok()) {
      const auto size = (*file)->size();
      bytes += size.ok() ? *size : 0;
    }
  }
  return bytes;
}

Task<bool> expire_now(TabletShard& shard, model::Timestamp now) {
  co_await shard.replicas.expire_segments(now, false);
  co_return true;
}

// The replaced rows of a log would stay until the next retention check, and other records would go meanwhile.
Task<void> await_expiry(const Services& services, async::TaskScope& scope, std::string path) {
  const auto measure = [&] { return bytes_below(services.runtime().disk(), path); };
  const async::Instant limit = scope.loop().now() + kEarlyExpiryTimeout;
  const uint64_t before = co_await async::run_on(services.runtime().pool(), scope.loop(), measure);
  while (!scope.stopping() && scope.loop().now() < limit) {
    const auto expire = [now = services.now()](TabletShard& tablet) { return expire_now(tablet, now); };
    for (size_t shard = 0; shard < services.tablet_shards(); ++shard)
      co_await services.tablet(shard, expire, false);
    co_await async::sleep_for(scope.loop(), kEarlyExpiryPause, &scope.stop_source());
    if (co_await async::run_on(services.runtime().pool(), scope.loop(), measure) < before) break;
  }
}

Task<Status> purge_early(const Services& services, async::TaskScope& scope, rpc::Channel& coordinator,
                         const log::LogDirectory& directory, proto::PbReplacement kept) {
  proto::PurgeReplacementsRequest request;
  *request.mutable_table_path() = kept.table_path();
  request.set_id(kept.id());
  const auto purged = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kPurgeReplacements>(
      coordinator, std::move(request), scope.deadline_after(kEarlyExpiryTimeout)));
  if (purged.replacements().empty()) co_return Status();
  log_warn("server", "deleting kept {} under disk pressure table={} replacement={} data={}",
           kept.partitions().empty() ? "rows" : "partitions", table_path(kept.table_path()), kept.id(),
           directory.path());
  for (std::string& path : kept_directories(directory, kept))
    co_await await_removal(services.runtime(), scope, std::move(path));
  if (kept.partitions().empty()) co_await await_expiry(services, scope, table_directory(directory, kept));
  co_return Status();
}

}  // namespace

void DroppedRelief::update(const log::LogDirectory& directory, const DiskPressure& pressure) {
  State& state = states_[&directory];
  if (state.running) return;
  if (!pressure.is_critical) {
    state.bytes.clear();
    return;
  }
  state.running = true;
  scope_.spawn(run_round(&directory, pressure));
}

Task<void> DroppedRelief::run_round(const log::LogDirectory* directory, DiskPressure pressure) {
  // The next round retries, and an older coordinator keeps no tables.
  (void)co_await services_.home([&](Home& home) { return expire_one(home, directory, pressure); });
  co_await async::sleep_for(scope_.loop(), kEarlyExpiryPause, &scope_.stop_source());
  states_[directory].running = false;
}

Task<uint64_t> DroppedRelief::measure(const log::LogDirectory* directory, std::vector<std::string> paths) {
  std::map<std::string, uint64_t>& known = states_[directory].bytes;
  uint64_t total = 0;
  for (const std::string& path : paths) {
    if (!known.contains(path)) {
      const auto add_up = [&] { return bytes_below(services_.runtime().disk(), path); };
      const uint64_t size = co_await async::run_on(services_.runtime().pool(), scope_.loop(), add_up);
      known[path] = size;
    }
    total += known.at(path);
  }
  co_return total;
}

Task<Status> DroppedRelief::expire_one(Home& home, const log::LogDirectory* directory,
                                       DiskPressure pressure) {
  if (home.log_tiering == nullptr) co_return Status();
  rpc::Channel& coordinator = home.log_tiering->coordinator();
  const auto listed = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListDroppedTables>(
      coordinator, proto::ListDroppedTablesRequest(), scope_.deadline_after(kEarlyExpiryTimeout)));
  // An older coordinator keeps no partitions.
  auto answer = co_await rpc::call<rpc::ApiKey::kListReplacements>(
      coordinator, proto::ListReplacementsRequest(), scope_.deadline_after(kEarlyExpiryTimeout));
  const proto::ListReplacementsResponse kept =
      answer.ok() ? *std::move(answer) : proto::ListReplacementsResponse();
  std::map<int64_t, uint64_t> tables;
  std::map<const proto::PbReplacement*, uint64_t> replacements;
  std::set<std::string> current;
  uint64_t total = 0;
  for (const proto::PbDroppedTable& table : listed.tables()) {
    if (!table.has_deadline_ms()) continue;
    const std::vector<std::string> paths(1, table_directory(*directory, table));
    current.insert(paths.front());
    const uint64_t size = co_await measure(directory, paths);
    total += tables[table.table_id()] = size;
  }
  for (const proto::PbReplacement& replacement : kept.replacements()) {
    if (tables.contains(replacement.table_id())) continue;  // They go with their table.
    if (replacement.is_running()) continue;
    std::vector<std::string> paths = kept_directories(*directory, replacement);
    // The replaced rows of a log lie before the new ones.
    const bool is_in_log = replacement.has_swaps_partitions() && !replacement.swaps_partitions();
    if (is_in_log && replacement.has_local_bytes()) paths.push_back(table_directory(*directory, replacement));
    current.insert(paths.begin(), paths.end());
    uint64_t size = co_await measure(directory, paths);
    // More rows exceed a shortened TTL all the time.
    if (is_in_log && replacement.kind() != to_string(model::Replacement::Kind::kAlter))
      size = std::min(size, static_cast<uint64_t>(replacement.local_bytes()));
    total += replacements[&replacement] = size;
  }
  std::erase_if(states_[directory].bytes, [&](const auto& known) { return !current.contains(known.first); });
  // On a disk that is full of other files, every drop would be final at once.
  if (total == 0 || total < pressure.worthwhile_bytes) co_return Status();
  // Together, those that are too small to help hold less than a quarter of the bytes.
  const auto helps = [&](uint64_t size) {
    return size > 0 && 4 * size >= total / (tables.size() + replacements.size());
  };
  proto::PurgeTableRequest request;
  write(model::TablePath(), *request.mutable_table_path());
  for (const auto& [id, size] : tables) {
    if (helps(size)) request.add_on_full_disk(id);
  }
  proto::PurgeTableResponse purged;
  if (!request.on_full_disk().empty()) {
    purged = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kPurgeTable>(
        coordinator, std::move(request), scope_.deadline_after(kEarlyExpiryTimeout)));
  }
  for (const proto::PbDroppedTable& table : purged.tables()) {
    log_warn("server", "deleting a dropped table under disk pressure table={} bytes={} data={}",
             table_path(table.table_path()), tables[table.table_id()], directory->path());
    co_await await_removal(services_.runtime(), scope_, table_directory(*directory, table));
  }
  if (!purged.tables().empty()) co_return Status();
  for (const proto::PbReplacement& oldest : std::views::reverse(kept.replacements())) {
    if (!replacements.contains(&oldest) || !helps(replacements.at(&oldest))) continue;
    co_return co_await purge_early(services_, scope_, coordinator, *directory, oldest);
  }
  co_return Status();
}

}  // namespace strom::server
