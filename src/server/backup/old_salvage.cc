#include "server/backup/old_salvage.h"

#include <algorithm>

#include "base/logging.h"
#include "model/kv_snapshot.h"
#include "model/lake_lineage.h"
#include "server/backup/restore_new_cluster.h"
#include "server/backup/restore_salvage.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr async::Duration kFirstPause = std::chrono::milliseconds(100);
constexpr async::Duration kLongestPause = std::chrono::minutes(10);

Task<Result<Buffer>> read_named_file(fs::FileSystem& files, async::EventLoop& loop, std::string uri) {
  std::optional<Buffer> content = STROM_CO_TRY(co_await files.read(loop, uri));
  if (!content) co_return make_error(ErrorCode::kUnknownServerError, "{} is missing", uri);
  co_return *std::move(content);
}

// A salvage's segments stay until a snapshot covers them, and all snapshots from then on lack the row count.
Task<Result<bool>> may_be_salvaged(fs::FileSystem& files, async::EventLoop& loop,
                                   coordinator::BucketState bucket, bool checks_snapshot) {
  if (checks_snapshot && !bucket.snapshots.empty()) {
    const Buffer text =
        STROM_CO_TRY(co_await read_named_file(files, loop, bucket.snapshots.back().metadata_path));
    if (!STROM_CO_TRY(model::KvSnapshot::parse_json(as_text(text))).row_count) co_return true;
  }
  if (!bucket.remote_log) co_return false;
  const Buffer text = STROM_CO_TRY(co_await read_named_file(files, loop, bucket.remote_log->manifest_path));
  const auto manifest = STROM_CO_TRY(model::RemoteLogManifest::parse_json(as_text(text)));
  co_return std::ranges::any_of(manifest.segments,
                                [](const auto& segment) { return segment.id.starts_with(kSalvagedPrefix); });
}

Task<Status> check_table(fs::FileSystem& files, async::TaskScope& scope,
                         coordinator::Coordinator& coordinator, std::vector<model::TableBucket> restored,
                         bool is_old_restore) {
  const model::TableId id = restored.front().table;
  bool is_salvaged = false;
  for (size_t i = 0; i < restored.size() && !is_salvaged; ++i) {
    if (scope.stopping()) co_return Status();
    const auto place = coordinator.state().find_bucket(restored[i]);
    if (!place) continue;
    const auto options = STROM_CO_TRY(model::TableOptions::parse(place->table->registration.properties));
    // Other tables never have a count, so they are marked only if release 0.4 has made this cluster.
    const bool counts_rows = !options.kv_ttl && options.changelog_image != model::ChangelogImage::kWal;
    is_salvaged = STROM_CO_TRY(
        co_await may_be_salvaged(files, scope.loop(), *place->bucket, counts_rows || is_old_restore));
  }
  const coordinator::TableState* table = coordinator.state().find_table(id);
  if (table == nullptr || !table->lake || !table->lake->may_lack_losses) co_return Status();
  const model::TablePath path = table->path;
  coordinator::CommitLakeSnapshot event{id, *table->lake, *table->lake};
  event.next.may_lack_losses = false;
  if (is_salvaged) {
    // A further loss would keep a round that is prepared from being registered.
    event.next.harmless_losses = -1;
    model::note_lake_only_rows(event.next);
  }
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
  coordinator.state().each_bucket([&](const coordinator::BucketPlace& place, const model::TableBucket& id) {
    const coordinator::TableState& table = *place.table;
    if (!table.schema.primary_key().empty() && table.lake && table.lake->may_lack_losses &&
        place.bucket->leadership.loss_epoch.value >= 0)
      restored[id.table].push_back(id);
  });
  if (restored.empty()) co_return Status();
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

Task<void> mark_old_salvages(fs::FileSystem& files, coordinator::Coordinator& coordinator,
                             async::TaskScope& scope) {
  for (async::Duration pause = kFirstPause; !scope.stopping(); pause = std::min(2 * pause, kLongestPause)) {
    const Status marked = co_await mark_tables(files, scope, coordinator);
    if (marked.ok()) break;
    log_warn("coordinator", "failed to check restored lake tables, retrying reason={}",
             marked.error().message);
    co_await async::sleep_for(scope.loop(), pause, &scope.stop_source());
  }
}

}  // namespace strom::server::backup
