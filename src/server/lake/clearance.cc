#include "server/lake/clearance.h"

#include <map>
#include <vector>

#include "async/join.h"
#include "base/logging.h"
#include "rpc/proto/lake_record.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kClearancesAtOnce = 4;
// A verification may wait for others, each of which may take the catalog's timeout.
constexpr int kCatalogTimeoutsPerClearance = 4;

struct DueLakeDeletion {
  model::TableId table;
  model::TablePath path;
  model::LakeOffsets ends;
};
using DueLakeDeletions = std::map<model::TableId, DueLakeDeletion>;

DueLakeDeletions add_due_lake_deletions(TabletShard& shard, model::Timestamp now, DueLakeDeletions due) {
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    const std::optional<model::Offset> end = replica->lake().request_clearance(now);
    if (!end) continue;
    due.try_emplace(bucket.table, bucket.table, replica->table().path).first->second.ends[bucket] = *end;
  }
  return due;
}

Task<bool> delete_cleared_rows(TabletShard& shard, model::TableBucket bucket, model::Offset end,
                               model::Timestamp now) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok()) co_return false;
  (*replica)->lake().grant_clearance(end);
  co_return (co_await (*replica)->expire_segments(now, false))
      .ok();  // the next retention pass reports errors
}

Task<Status> clear_lake_table(const Services& services, rpc::Channel& coordinator, DueLakeDeletion due,
                              async::Deadline deadline) {
  proto::LakeVerifyRequest request;
  write(due.path, *request.mutable_table_path());
  request.set_table_id(due.table.value);
  const auto verified =
      co_await rpc::call<rpc::ApiKey::kLakeVerify>(coordinator, std::move(request), deadline);
  if (!verified.ok()) {
    // The coordinator reports an unverified lake, in its log and in the cluster's health.
    log_debug("server", "retaining expired rows table={} reason={}", due.path, verified.error().message);
    co_return verified.error();
  }
  for (const auto& [bucket, end] : due.ends) {
    co_await services.tablet(
        services.owner(bucket),
        [bucket, end, now = services.now()](TabletShard& shard) {
          return delete_cleared_rows(shard, bucket, end, now);
        },
        false);
  }
  co_return Status();
}

}  // namespace

Task<void> clear_lake_deletions(const Services& services, rpc::Channel& coordinator, const Options& options,
                                async::TaskScope& scope) {
  while (!scope.stopping()) {
    co_await async::sleep_for(scope.loop(), options.get(option::kLogRetentionCheckInterval),
                              &scope.stop_source());
    DueLakeDeletions due;
    for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
      due = co_await services.tablet(
          shard,
          [due, now = services.now()](TabletShard& tablet) {
            return add_due_lake_deletions(tablet, now, due);
          },
          DueLakeDeletions());
    }
    std::vector<DueLakeDeletion> tables;
    tables.reserve(due.size());
    for (auto& [id, table] : due) tables.push_back(std::move(table));
    const auto timeout = kCatalogTimeoutsPerClearance * options.get(option::kLakeCatalogTimeout);
    (void)co_await async::for_each(
        scope.loop(), std::move(tables), kClearancesAtOnce, [&](const DueLakeDeletion& table) {
          return clear_lake_table(services, coordinator, table, scope.deadline_after(timeout));
        });
  }
}

}  // namespace strom::server
