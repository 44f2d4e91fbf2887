// What the checkpoint of a mirror says about each topic. The position is not among it, since that is the end
// of the target's log. Values only; any thread. Format: docs/formats/topic-checkpoints.md.
#pragma once

#include "ingest/topic/state.h"
#include "model/mirror_promotion.h"

namespace strom::ingest::topic_mirror {

struct MirroredPartition {
  int64_t next = 0;  // The earlier offsets were given to the writer.
  // The last record before `next`. Every fetch begins with it, to see that the history is the same.
  std::optional<topic::Sample> last = std::nullopt;
  topic::HistoryMark mark = {};  // only for a topic that is compacted or has no ID
  friend bool operator==(const MirroredPartition&, const MirroredPartition&) = default;
};

struct MirroredTopic {
  int64_t resync = 0;  // the Pipeline::resync_revision() that this target belongs to
  // The IDs of the target and the source are stored before the first record is written.
  int64_t table_id = -1;
  std::string topic_id = {};  // empty if the source has no topic IDs
  std::string cluster_id = {};
  bool copied = false;      // The first copy has ended.
  bool compacted = false;   // The source may have compacted the topic at some time.
  int64_t complete_ms = 0;  // If `compacted`, the target has every tombstone from before this time.
  std::string lost = {};    // why only a resync can continue
  std::vector<model::ShardRange> gaps = {};
  std::vector<MirroredPartition> partitions = {};
  friend bool operator==(const MirroredTopic&, const MirroredTopic&) = default;
};

using MirroredTopics = std::map<std::string, MirroredTopic>;

// Without the partitions, the next worker reads the last records from the targets.
std::string mirrored_topics_to_json(const MirroredTopics& topics, bool with_partitions = true);
// The empty text has no topics. Fails with kInvalidConfig.
Result<MirroredTopics> parse_mirrored_topics(std::string_view text);

}  // namespace strom::ingest::topic_mirror
