// Tells whether a partition still has the records that were read, by reading samples of them again. Pure,
// except that check_history() lives on the worker's loop. Rationale: docs/decisions/0073-typed-topics.md.
#pragma once

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

// The checksum covers the timestamp, the key and the value.
Sample sample_of(const Message& message);
// Notes that a record was read. A record before the known ones changes nothing.
void note_sample(PartitionState& state, Sample sample);
// Moves `latest` into the samples, and thins them so that their distances grow with their age.
void confirm_latest(PartitionState& state);

// Compares one partition's samples, newest first, until a confirmed one matches.
class HistoryCheck {
 public:
  HistoryCheck(const PartitionState& state, const PartitionStatus& status);

  // Returns the offset to read next, or nothing when the check is complete.
  std::optional<int64_t> wanted() const;
  // Takes the checksum of that record. A missing record proves nothing, since compaction removes records.
  void take(std::optional<uint32_t> checksum);

  // The lowest offset found whose record was replaced or truncated.
  std::optional<int64_t> changed() const { return changed_; }
  // The records before this offset are those that were read.
  int64_t verified_end() const { return verified_end_; }

 private:
  std::vector<Sample> left_;
  size_t confirmed_;
  int64_t start_;
  int64_t verified_end_;
  std::optional<int64_t> latest_end_;  // It counts only if the sample before it matches too.
  std::optional<int64_t> changed_;
};

using HistoryChecks = std::map<int32_t, HistoryCheck>;  // by partition

// Completes the checks.
async::Task<Status> check_history(TopicReader& reader, HistoryChecks& checks);

}  // namespace strom::ingest::topic
