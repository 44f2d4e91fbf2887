// What a pipeline's checkpoint says about each topic. Values only; any thread. Format:
// docs/formats/topic-checkpoints.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::ingest::topic {

// Identifies a partition's history. For one of the cluster's own topics, `value` is the loss epoch. For
// Kafka, it is an offset before which no record has `time_ms` or a later time.
struct HistoryMark {
  int64_t time_ms = -1;
  int64_t value = 0;
  friend bool operator==(const HistoryMark&, const HistoryMark&) = default;
};

// A record that was read. Another record at its offset shows that the partition was truncated or recreated.
struct Sample {
  int64_t offset = 0;
  uint32_t checksum = 0;
  friend bool operator==(const Sample&, const Sample&) = default;
};
inline constexpr size_t kMaxSamples = 8;  // per partition, besides the latest

struct PartitionState {
  int64_t next = 0;   // Each earlier record is a row or a dead letter.
  int64_t era = 0;    // of its source positions; it grows whenever offsets are read again
  int64_t first = 0;  // the offset at which the era began
  HistoryMark mark = {};
  int64_t reread_end = 0;  // An earlier era may have stored the records before this offset.
  // These ascend, and belong to one history. They may be past `next`.
  std::vector<Sample> samples = {};
  // The last record read. It joins the samples once they are known to have outlasted it.
  std::optional<Sample> latest = std::nullopt;

  bool rereads() const { return next < reread_end; }
  friend bool operator==(const PartitionState&, const PartitionState&) = default;
};

struct TopicState {
  std::string table;
  std::string letter_table = {};
  std::string identity = {};  // see TopicStatus; empty until the topic is first read
  int64_t own_table = -1;     // the table ID of one of the cluster's own topics
  int64_t resync = 0;         // the last Pipeline::resync_revision() that was started
  bool erasing = false;       // That resync has not yet emptied the table.
  // Dead letters may be lost although the table has passed their records, so those are judged again.
  bool letters_in_doubt = false;
  std::vector<PartitionState> partitions = {};
  // The text of each table's client::TablePositions; empty before its first write.
  std::string row_positions = {};
  std::string letter_positions = {};
  std::map<int32_t, uint32_t> schemas = {};  // checksums by ID, which reveal a replaced registry
  // The Debezium events without a key that were skipped since the last resync. Absent if there never were
  // any.
  std::optional<int64_t> keyless_records = std::nullopt;
  std::string rescaled_column = {};  // Its successor has all values, and may not have its name yet.
  // By partition, the highest LSN of a key change that took values from its old row.
  std::map<int32_t, int64_t> key_changes = {};
  friend bool operator==(const TopicState&, const TopicState&) = default;
};

using TopicStates = std::map<std::string, TopicState>;

// Keeps the newest `max_samples` of each partition.
std::string states_to_json(const TopicStates& states, size_t max_samples = kMaxSamples);
// The empty text has no topics. Fails with kInvalidConfig.
Result<TopicStates> parse_states(std::string_view text);

}  // namespace strom::ingest::topic
