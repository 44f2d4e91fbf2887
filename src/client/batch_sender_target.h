// What a BatchSender knows about a partition, and a request that it sends. Internal to src/client.
#pragma once

#include <set>

#include "client/batch_sender.h"

namespace strom::client {

// The table, or one of its partitions.
struct BatchSender::Target {
  BatchQueue& active_queue(model::BucketId bucket) const {
    return *queues[static_cast<size_t>(bucket.value)];
  }

  model::PhysicalTablePath path;
  // Set if `path` is the historical partition. Several targets then share its buckets, so each has a writer
  // ID.
  std::optional<std::string> original_partition;
  QueueSettings settings;
  std::shared_ptr<const Placement> placement;
  std::vector<std::unique_ptr<BatchQueue>> queues;  // by bucket; null until a row needs it
  std::set<model::BucketId> active;                 // All other queues have no rows, and are not visited.
  std::optional<model::BucketId> chosen;            // by any_bucket()
  bool locating = false;                            // locate() runs
  std::optional<Error> trouble;                     // the last reason why something was not acknowledged
  const BatchQueue* troubled =
      nullptr;  // An acknowledgement of this queue, or of any if null, ends the trouble.
};

struct BatchSender::Request {
  struct Part {
    Target* target;
    BatchQueue* queue;
    PendingBatch* batch;
    model::TableBucket bucket;
  };
  model::ServerId leader;
  std::vector<Part> parts;
  size_t bytes = 0;
};

}  // namespace strom::client
