// Leadership: one bucket's part of a NotifyLeaderAndIsr request. Values, any thread.
#pragma once

#include <vector>

#include "model/assignment.h"
#include "model/table_bucket.h"
#include "model/table_path.h"

namespace strom::replica {

struct Leadership {
  model::PhysicalTablePath path;
  model::TableBucket bucket;
  std::vector<model::ServerId> replicas;
  model::LeaderAndIsr state;
  model::Offset snapshot_offset{0};  // of the newest committed KV snapshot
  bool accept_loss = false;          // the operator lets the leader of this epoch lead with what it has
  int32_t bucket_count = 0;          // of its partition; 0: that of the table
  bool diskless = false;
};

}  // namespace strom::replica
