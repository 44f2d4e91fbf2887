// NameClaims: ends the provisional state of a topic (model/topic.h) once a producer writes to it, so that no
// later table hides its records. Lives on: one shard. Format: docs/formats/kafka.md.
#pragma once

#include <set>
#include <vector>

#include "async/task.h"
#include "server/kafka/topic_catalog.h"

namespace strom::server {

class KafkaShard;

class NameClaims {
 public:
  // `shard` outlives it.
  explicit NameClaims(KafkaShard& shard) : shard_(shard) {}

  // Asks the coordinator, once for each topic. A failure is left to sweep().
  async::Task<void> claim(std::vector<Topic> topics);
  // Claims the provisional topics that have records on this shard: after a failed claim, a crash, or a write
  // through an earlier release. It is called periodically.
  async::Task<void> sweep();

 private:
  std::vector<Topic> written_topics() const;

  KafkaShard& shard_;
  std::set<model::TableId> asked_;  // since the last sweep
};

}  // namespace strom::server
