#include "replica/mirror_state.h"

#include <algorithm>

#include "model/mirror_guard.h"
#include "replica/mirrored_log.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

void MirrorState::read_table() { number_ = model::mirror_number(replica_.table_->properties); }

bool MirrorState::has_holes(Offset from) const {
  return replica_.table_->is_topic() && MirroredRange::of(replica_.log().sources()).holes_end > from;
}

void MirrorState::review_start_offset() {
  if (is_filling_ || !replica_.is_leader() || !replica_.fills_start_offset(replica_.state_)) return;
  is_filling_ = true;
  replica_.scope_.spawn(fill_start_offset());
}

// No other write is admitted meanwhile. A log that fails here takes its replica offline.
Task<void> MirrorState::fill_start_offset() {
  while (replica_.is_leader() && replica_.fills_start_offset(replica_.state_)) {
    MirrorBatch batch = start_offset_filler(
        {replica_.log().sources(), replica_.log().next_offset(), replica_.deleted_before_});
    auto append = replica_.log().append_as_leader(std::move(batch.stored),
                                                  {.check_crc = false, .follows = batch.follows});
    if (!(co_await std::move(append)).ok()) break;
    if (replica_.is_leader()) replica_.durability_->note_append();
  }
  is_filling_ = false;
}

void MirrorState::apply_to(remote::Retention& retention, Offset& size_bound) const {
  const MirroredRange range = MirroredRange::of(replica_.log().sources());
  const model::TopicOptions& topic = replica_.table_->options.topic;
  retention.mirrored = {
      .end = range.end, .last_commit = range.last_commit, .by_arrival = range.ages_by_arrival};
  if (number_ != 0) {
    const Offset start = replica_.config_.ingest_holds != nullptr
                             ? replica_.config_.ingest_holds->source_start(replica_.bucket())
                             : Offset(0);
    retention.source_start = std::max(start, replica_.deleted_before_);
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
