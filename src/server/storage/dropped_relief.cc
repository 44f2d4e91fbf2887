#include "server/storage/dropped_relief.h"

#include "base/logging.h"
#include "model/local_paths.h"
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

std::string dropped_directory(const log::LogDirectory& directory, const proto::PbDroppedTable& table) {
  return async::join_path(directory.path(), model::local_paths::table_dir(table_path(table.table_path()),
                                                                          model::TableId(table.table_id())));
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

Task<Status> DroppedRelief::expire_one(Home& home, const log::LogDirectory* directory,
                                       DiskPressure pressure) {
  if (home.log_tiering == nullptr) co_return Status();
  rpc::Channel& coordinator = home.log_tiering->coordinator();
  const auto listed = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListDroppedTables>(
      coordinator, proto::ListDroppedTablesRequest(), scope_.deadline_after(kEarlyExpiryTimeout)));
  std::map<model::TableId, uint64_t>& bytes = states_[directory].bytes;
  const auto known = std::exchange(bytes, {});
  uint64_t total = 0;
  for (const proto::PbDroppedTable& table : listed.tables()) {
    if (!table.has_deadline_ms()) continue;
    const model::TableId id(table.table_id());
    const std::string path = dropped_directory(*directory, table);
    const auto measure = [&] { return bytes_below(services_.runtime().disk(), path); };
    uint64_t size = known.contains(id) ? known.at(id) : 0;
    if (!known.contains(id))
      size = co_await async::run_on(services_.runtime().pool(), scope_.loop(), measure);
    bytes[id] = size;
    total += size;
  }
  // On a disk that is full of other files, every drop would be final at once.
  if (total == 0 || total < pressure.worthwhile_bytes) co_return Status();
  proto::PurgeTableRequest request;
  write(model::TablePath(), *request.mutable_table_path());
  for (const auto& [id, size] : bytes) {
    // Together, the tables that are too small to help hold less than a quarter of the bytes.
    if (size > 0 && 4 * size >= total / bytes.size()) request.add_on_full_disk(id.value);
  }
  const auto purged = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kPurgeTable>(
      coordinator, std::move(request), scope_.deadline_after(kEarlyExpiryTimeout)));
  for (const proto::PbDroppedTable& table : purged.tables()) {
    log_warn("server", "deleting a dropped table under disk pressure table={} bytes={} data={}",
             table_path(table.table_path()), bytes[model::TableId(table.table_id())], directory->path());
    co_await await_removal(services_.runtime(), scope_, dropped_directory(*directory, table));
  }
  co_return Status();
}

}  // namespace strom::server
