#include "server/tablet/routing.h"

#include <set>

#include "base/logging.h"

namespace strom::server {

namespace {

// A replica that was being opened during the rescale may have missed it, but the metadata cache has not.
bool was_rescaled(const TabletShard& shard, const replica::Replica& replica) {
  if (!replica.bucket().partition) return false;
  const MetadataCache::Table* cached = shard.metadata.find(replica.bucket().table);
  return replica.table().is_rescaled() || (cached != nullptr && cached->info->is_rescaled());
}

// Some of these clients hide the error and retry forever, so each shard logs it once per table.
void warn_of_refused_client(const model::TableInfo& table) {
  thread_local std::set<model::TableId> warned;
  if (!warned.insert(table.table_id).second) return;
  log_warn("server", "refused a client that cannot use a rescaled table table={}", table.path);
}

}  // namespace

Status check_routing(const TabletShard& shard, const replica::Replica& replica, RoutingCount count) {
  if (count ? *count == replica.bucket_count() : !was_rescaled(shard, replica)) return {};
  // The error is fatal for writers, and a replica learns its count together with its role.
  if (!replica.is_leader()) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "this server is not the leader of bucket {}; refresh the metadata", replica.bucket());
  }
  if (count) {
    return make_error(ErrorCode::kInvalidBucketRouting,
                      "the request was routed for a bucket count of {}, but {} has {}; refresh the metadata",
                      *count, replica.path(), replica.bucket_count());
  }
  warn_of_refused_client(replica.table());
  return make_error(
      ErrorCode::kInvalidBucketRouting,
      "table {} was rescaled, and this client does not know the bucket counts of its partitions; "
      "use the Java client 1.0.0 or later, or a current Strom client",
      replica.table().path);
}

Status check_append_routing(const TabletShard& shard, const replica::Replica& replica, RoutingCount count) {
  if (!count && !replica.table().has_bucket_key()) return {};
  return check_routing(shard, replica, count);
}

}  // namespace strom::server
