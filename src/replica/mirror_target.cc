// What a Replica does for a topic that is or was a mirror's target: reaching its start offset, and keeping
// what the source has. Format: docs/formats/mirrored-topics.md.
#include <algorithm>

#include "replica/mirrored_log.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

bool Replica::has_mirror_holes(Offset from) const {
  return table_->is_topic() && MirroredRange::of(log_->sources()).holes_end > from;
}

void Replica::review_start_offset() {
  if (fills_start_ || !is_leader() || !fills_start_offset(state_)) return;
  fills_start_ = true;
  scope_.spawn(fill_start_offset());
}

// No other write is admitted meanwhile. A log that fails here takes its replica offline.
Task<void> Replica::fill_start_offset() {
  while (is_leader() && fills_start_offset(state_)) {
    MirrorBatch batch = start_offset_filler({log_->sources(), log_->next_offset(), deleted_before_});
    auto append =
        log_->append_as_leader(std::move(batch.stored), {.check_crc = false, .follows = batch.follows});
    if (!(co_await std::move(append)).ok()) break;
    if (is_leader()) durability_->note_append();
  }
  fills_start_ = false;
}

void Replica::apply_mirror_rules(remote::Retention& retention, Offset& size_bound) const {
  const MirroredRange range = MirroredRange::of(log_->sources());
  const model::TopicOptions& topic = table_->options.topic;
  retention.mirrored = {
      .end = range.end, .last_commit = range.last_commit, .by_arrival = range.ages_by_arrival};
  if (mirror_ != 0) {
    const Offset start =
        config_.ingest_holds != nullptr ? config_.ingest_holds->source_start(bucket()) : Offset(0);
    retention.source_start = std::max(start, deleted_before_);
    retention.keeps_tombstones = start != Offset(INT64_MAX);
  } else if (range.end > Offset(0)) {
    // The source kept a record for as long as its segment, which ended elsewhere and had another size.
    retention.mirrored.slack = topic.segment_age;
    if (size_bound < range.end) size_bound = Offset(0);
    const int64_t age = std::max<int64_t>(retention.now - range.last_commit, 0);
    retention.keeps_tombstones =
        age - topic.delete_retention.count() < std::min(topic.segment_age, topic.max_compaction_lag).count();
  }
}

}  // namespace strom::replica
