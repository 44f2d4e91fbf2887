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

// A table with a counted loss is marked already, or has been repaired.
bool needs_check(const coordinator::TableState* table) {
  return table != nullptr && !table->schema.primary_key().empty() && table->lake &&
         table->lake->latest() != nullptr && table->lake->losses() == 0;
}

Task<Status> mark_tables(fs::FileSystem& files, async::TaskScope& scope,
                         coordinator::Coordinator& coordinator) {
  std::vector<model::TableBucket> restored;
  coordinator.state().each_bucket([&](const coordinator::BucketPlace& place, const model::TableBucket& id) {
    if (needs_check(place.table) && place.bucket->leadership.loss_epoch.value >= 0) restored.push_back(id);
  });
  if (restored.empty()) co_return Status();
  const std::optional<RestoreAttempt> attempt = STROM_CO_TRY(co_await find_attempt(files, scope.loop()));
  Status outcome;
  for (const model::TableBucket& id : restored) {
    if (scope.stopping()) co_return Status();
    const auto place = coordinator.state().find_bucket(id);
    if (!place || !needs_check(place->table)) continue;
    const auto options = STROM_CO_TRY(model::TableOptions::parse(place->table->registration.properties));
    // Other tables never have a count, so they are marked only if that release has made this cluster.
    const bool counts_rows = !options.kv_ttl && options.changelog_image != model::ChangelogImage::kWal;
    const Result<bool> salvaged = co_await may_be_salvaged(
        files, scope.loop(), *place->bucket, counts_rows || (attempt && !attempt->marks_losses));
    if (!salvaged.ok()) outcome = salvaged.error();
    const coordinator::TableState* table = coordinator.state().find_table(id.table);
    if (!salvaged.ok() || !*salvaged || !needs_check(table)) continue;
    const model::TablePath path = table->path;
    coordinator::CommitLakeSnapshot event{id.table, *table->lake, *table->lake};
    // The loss precedes the rounds that are prepared, so they can still be registered.
    if (event.next.prepared.empty()) event.next.prepared.emplace_back();
    for (model::PreparedOffsets& file : event.next.prepared) file.losses = 1;
    model::note_lake_only_rows(event.next);
    STROM_CO_TRY(co_await coordinator.submit(std::move(event)));
    log_warn("coordinator", "a restore may have left changes only in the lake, {} table={}",
             model::lake_repair_advice(path), path);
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
