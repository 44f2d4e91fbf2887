// InternalTable: finds the leaders of an internal table whose buckets have coordinators, and has the table
// created at its first use. Lives on: one shard of a tablet server.
#pragma once

#include "async/turns.h"
#include "base/log_gate.h"
#include "server/core/context.h"

namespace strom::server {

// A bucket of an internal table, and the server that is its coordinator.
struct CoordinatorLocation {
  model::TableBucket bucket;
  model::ServerId server;
};

class InternalTable {
 public:
  struct Spec {
    const model::TablePath& path;
    // Constants for log lines and errors, such as "groups" and "consumer groups".
    std::string_view logger;
    std::string_view contents;
    // Sends the request that creates the table to the active coordinator. It succeeds if the table exists.
    std::function<async::Task<Status>(async::Deadline)> create;
  };
  // `services` outlives it.
  InternalTable(const Services& services, Spec spec)
      : services_(services), spec_(std::move(spec)), creation_(services.loop()) {}

  // Returns null if this shard knows of no such table. kLeaderNotAvailable until the shard has the cluster's
  // metadata, because a table that seems to be missing would hide its rows.
  Result<const MetadataCache::Table*> find() const;
  // The same, but a missing table is kLeaderNotAvailable too.
  Result<const MetadataCache::Table*> get() const;
  // Also sees a table that was just created through another server.
  async::Task<Result<bool>> exists() const;
  // kLeaderNotAvailable if the table is missing, or the bucket has no leader.
  Result<CoordinatorLocation> locate(model::BucketId bucket) const;
  // Returns the buckets that this server leads, on all shards.
  std::vector<model::TableBucket> led_buckets() const;
  // Creates the table unless this shard knows it. Errors of CREATE_TABLE, the feature gate and rpc::Channel.
  async::Task<Status> ensure(async::Deadline deadline);

 private:
  const Services& services_;
  const Spec spec_;
  async::Turns creation_;
  Status last_creation_;
  async::Instant next_creation_{0};
  LogGate creation_log_;
};

}  // namespace strom::server
