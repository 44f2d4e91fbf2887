// LedBucket: reads and writes one bucket of an internal table, during one leader epoch in which this server
// leads it. Lives on: the bucket's shard.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "async/task.h"
#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::replica {
class Replica;
}  // namespace strom::replica

namespace strom::server {

class LedBucket {
 public:
  static constexpr size_t kBatchBytes = 1 << 20;
  using RowSink = std::function<Status(ByteView row)>;

  // It is bound to the replica's current leader epoch.
  explicit LedBucket(std::shared_ptr<replica::Replica> replica);

  // Once this is false, it stays false.
  bool is_leader() const;
  // Returns whether another server could be leading without this one knowing.
  bool is_replicated() const;
  // Returns when all writes of earlier epochs have taken effect or were lost.
  async::Task<Status> await_earlier_writes();
  // These two see the effect of every successful write.
  async::Task<Status> scan(RowSink sink);
  async::Task<Result<std::optional<Buffer>>> lookup(Buffer key);
  // Takes KV batches, and returns within seconds. Success means that all in-sync replicas have them and
  // follow this leader. After an error, any of them may still take effect. One call at a time.
  async::Task<Status> write(std::vector<Buffer> batches);

 private:
  Status check_epoch() const;

  const std::shared_ptr<replica::Replica> replica_;
  const model::LeaderEpoch epoch_;
};

}  // namespace strom::server
