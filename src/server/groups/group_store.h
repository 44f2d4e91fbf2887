// GroupStore: one bucket of the internal table, during one leader epoch in which this server leads it.
// Lives on: the bucket's shard.
#pragma once

#include <functional>
#include <span>

#include "async/task.h"
#include "base/result.h"
#include "kafka/group/group_values.h"

namespace strom::server {

class GroupStore {
 public:
  virtual ~GroupStore() = default;

  // Once this is false, it stays false.
  virtual bool is_leader() const = 0;
  // Returns whether another server could be leading without this one knowing.
  virtual bool is_replicated() const = 0;
  // Passes every row to `restore`, after all writes of earlier epochs have taken effect or were lost.
  virtual async::Task<Status> load(std::function<void(kafka::GroupRow)> restore) = 0;
  // Returns within seconds. Success means that all in-sync replicas have the rows and follow this leader,
  // even if there are no rows. After an error, the rows may still take effect, each only after the
  // earlier ones. One call at a time.
  virtual async::Task<Status> write(std::span<const kafka::GroupRow> rows) = 0;
  // Returns false if the bucket, which is one of any table, seems to have been dropped.
  virtual bool may_exist(const model::TableBucket& bucket) const = 0;
};

}  // namespace strom::server
