#include "server/storage/orphans.h"

#include <map>

#include "base/logging.h"
#include "model/node_paths.h"
#include "model/server_registration.h"

namespace strom::server {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

// Ids from here on were never given.
Task<Result<int64_t>> next_id(metastore::Metastore& store, std::string_view counter) {
  auto node = STROM_CO_TRY(co_await store.get(std::string(counter)));
  if (!node) co_return int64_t{0};
  co_return model::decode_counter(node->data);
}

std::vector<log::FoundBucket> set_aside(log::LogDirectory& directory, std::vector<log::FoundBucket> orphans,
                                        model::Timestamp now) {
  std::erase_if(orphans, [&](const log::FoundBucket& orphan) {
    Status moved = directory.set_aside(orphan, now);
    if (!moved.ok()) log_warn("server", "keeping orphaned log reason={}", moved.error().message);
    return !moved.ok();
  });
  return orphans;
}

}  // namespace

Task<Status> set_orphans_aside(log::LogDirectory& directory, metastore::Metastore& store,
                               async::EventLoop& loop) {
  const int64_t next_table = STROM_CO_TRY(co_await next_id(store, node_paths::kTableIdCounter));
  const int64_t next_partition = STROM_CO_TRY(co_await next_id(store, node_paths::kPartitionIdCounter));
  std::map<std::string, bool> assigned;  // the node is there as long as a log may be, deletions included
  std::vector<log::FoundBucket> dropped, unheard_of;
  for (const log::FoundBucket& found : directory.found_buckets()) {
    const auto& [table, partition, bucket] = found.bucket;
    const std::string node =
        partition ? node_paths::partition_assignment(*partition) : node_paths::table_assignment(table);
    auto [entry, added] = assigned.try_emplace(node);
    if (added) entry->second = STROM_CO_TRY(co_await store.get(node)).has_value();
    if (entry->second) continue;
    const bool was_given = table.value < next_table && (!partition || partition->value < next_partition);
    (was_given ? dropped : unheard_of).push_back(found);
  }
  if (!unheard_of.empty()) {
    co_return make_error(ErrorCode::kLogStorage,
                         "{} logs in {}, such as {}, belong to tables unknown to the metadata store: the "
                         "metadata was lost, or is older than the data. Run `strom cluster restore`, "
                         "or move these logs out of the data directory to start without them",
                         unheard_of.size(), directory.path(), unheard_of.front().path);
  }
  if (dropped.empty()) co_return Status();
  const model::Timestamp now(directory.runtime().clock().wall_ms());
  auto moved = co_await async::run_on(directory.runtime().pool(), loop,
                                      [&directory, orphans = std::move(dropped), now]() mutable {
                                        return set_aside(directory, std::move(orphans), now);
                                      });
  if (!moved.empty()) {
    log_warn("server", "moved orphaned logs of dropped tables count={} first={} to={}", moved.size(),
             moved.front().path, async::join_path(directory.path(), model::local_paths::kOrphanedLogs));
  }
  co_return Status();
}

}  // namespace strom::server
