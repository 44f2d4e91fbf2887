#include "server/backup/old_salvage.h"

#include <algorithm>

#include "async/backoff.h"
#include "base/logging.h"
#include "coordinator/lake/rules.h"
#include "coordinator/read_nodes.h"
#include "model/kv_snapshot.h"
#include "model/lake_lineage.h"
#include "model/node_paths.h"
#include "server/backup/restore_new_cluster.h"
#include "server/backup/restore_salvage.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr async::Duration kFirstPause = std::chrono::milliseconds(100);
// An election that accepts a loss can make a table suspect at any time.
constexpr async::Duration kCheckInterval = std::chrono::seconds(10);
constexpr async::Duration kLongestPause = std::chrono::minutes(10);

// A salvage's segments stay until a snapshot covers them, and all snapshots from then on lack the row count.
// A file that is missing or damaged rules nothing out.
Task<Result<bool>> may_be_salvaged(fs::FileSystem& files, async::EventLoop& loop,
                                   coordinator::BucketState bucket, bool checks_snapshot) {
  if (checks_snapshot && !bucket.snapshots.empty()) {
    const auto text = STROM_CO_TRY(co_await files.read(loop, bucket.snapshots.back().metadata_path));
    const auto snapshot = model::KvSnapshot::parse_json(text ? as_text(*text) : "");
    if (!snapshot.ok() || !snapshot->row_count) co_return true;
  }
  if (!bucket.remote_log) co_return false;
  const auto text = STROM_CO_TRY(co_await files.read(loop, bucket.remote_log->manifest_path));
  const auto manifest = model::RemoteLogManifest::parse_json(text ? as_text(*text) : "");
  const auto is_salvaged = [](const auto& segment) { return segment.id.starts_with(kSalvagedPrefix); };
  co_return !manifest.ok() || std::ranges::any_of(manifest->segments, is_salvaged);
}

Task<Status> check_table(fs::FileSystem& files, async::TaskScope& scope,
                         coordinator::Coordinator& coordinator, std::vector<model::TableBucket> restored,
                         bool is_old_restore) {
  const model::TableId id = restored.front().table;
  bool is_salvaged = false;
  Status unread;
  for (size_t i = 0; i < restored.size() && !is_salvaged; ++i) {
    if (scope.stopping()) co_return Status();
    const auto place = coordinator.state().find_bucket(restored[i]);
    if (!place) continue;
    const auto options = STROM_CO_TRY(model::TableOptions::parse(place->table->registration.properties));
    // Other tables never have a count, so they are marked only if release 0.4 has made this cluster.
    const coordinator::BucketState before = *place->bucket;
    Result<bool> found =
        co_await may_be_salvaged(files, scope.loop(), before, counts_rows(options) || is_old_restore);
    // A newer snapshot or manifest may have replaced the file that was missing.
    const auto after = coordinator.state().find_bucket(restored[i]);
    if (found.ok() && *found && after && *after->bucket != before)
      found = make_error(ErrorCode::kUnknownServerError, "a bucket has changed during its check");
    if (!found.ok()) unread = found.error();
    is_salvaged = found.ok() && *found;
  }
  if (!is_salvaged) STROM_CO_TRY(unread);
  const coordinator::TableState* table = coordinator.state().find_table(id);
  if (table == nullptr || !table->lake || !table->lake->may_lack_losses) co_return Status();
  const model::TablePath path = table->path;
  coordinator::CommitLakeSnapshot event{id, *table->lake,
                                        coordinator::after_salvage_check(*table->lake, is_salvaged)};
  STROM_CO_TRY(co_await coordinator.submit(std::move(event)));
  if (is_salvaged) {
    log_warn("coordinator", "a restore may have left changes only in the lake, {} table={}",
             model::lake_repair_advice(path), path);
  }
  co_return Status();
}

Task<Status> mark_tables(fs::FileSystem& files, async::TaskScope& scope,
                         coordinator::Coordinator& coordinator) {
  std::map<model::TableId, std::vector<model::TableBucket>> restored;
  for (const auto& [path, table] : coordinator.state().tables) {
    if (coordinator::awaits_salvage_check(table)) restored[table.id()];
  }
  if (restored.empty()) co_return Status();
  coordinator.state().each_bucket([&](const coordinator::BucketPlace& place, const model::TableBucket& id) {
    if (restored.contains(id.table) && place.bucket->leadership.loss_epoch.value >= 0)
      restored[id.table].push_back(id);
  });
  const std::optional<RestoreAttempt> attempt = STROM_CO_TRY(co_await find_attempt(files, scope.loop()));
  Status outcome;
  for (const auto& [id, buckets] : restored) {
    Status checked =
        co_await check_table(files, scope, coordinator, buckets, attempt && !attempt->marks_losses);
    if (!checked.ok()) outcome = std::move(checked);
  }
  co_return outcome;
}

}  // namespace

bool counts_rows(const model::TableOptions& options) {
  return !options.kv_ttl && options.changelog_image != model::ChangelogImage::kWal;
}

Task<Result<bool>> awaits_salvage_check(Home& home, const model::TableInfo& table,
                                        const model::LakeTableNode& node) {
  if (!node.may_lack_losses || !table.has_primary_key()) co_return false;
  if (const auto known = home.restored_tables.find(table.table_id); known != home.restored_tables.end())
    co_return known->second;
  std::vector<std::string> paths;
  const auto add_buckets = [&](std::optional<model::PartitionId> partition, int32_t count) {
    for (int32_t i = 0; i < count; ++i)
      paths.push_back(model::node_paths::leader_and_isr({table.table_id, partition, model::BucketId(i)}));
  };
  if (table.is_partitioned()) {
    const auto partitions = STROM_CO_TRY(co_await read_partitions(home.metastore, home.loop, table.path));
    for (const auto& [name, one] : partitions) add_buckets(one.partition_id, table.bucket_count_of(one));
  } else {
    add_buckets(std::nullopt, table.bucket_count);
  }
  const auto texts = STROM_CO_TRY(co_await coordinator::read_nodes(home.metastore, home.loop, paths));
  bool is_restored = false;
  for (const std::string& text : texts) {
    if (!text.empty())
      is_restored |= STROM_CO_TRY(model::LeaderAndIsr::parse_json(text)).loss_epoch.value >= 0;
  }
  home.restored_tables[table.table_id] = is_restored;
  co_return is_restored;
}

Task<void> mark_old_salvages(fs::FileSystem& files, coordinator::Coordinator& coordinator,
                             async::TaskScope& scope) {
  for (async::Backoff backoff({.first = kFirstPause, .longest = kLongestPause}); !scope.stopping();) {
    const Status marked = co_await mark_tables(files, scope, coordinator);
    if (marked.ok()) {
      backoff.reset();
    } else {
      log_warn("coordinator", "failed to check restored lake tables, retrying reason={}",
               marked.error().message);
    }
    const async::Duration pause = marked.ok() ? kCheckInterval : backoff.next(0);
    co_await async::sleep_for(scope.loop(), pause, &scope.stop_source());
  }
}

}  // namespace strom::server::backup
