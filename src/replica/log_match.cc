#include "replica/log_match.h"

#include <algorithm>

#include "format/log_batch.h"

namespace strom::replica {

using model::Offset;
using Kind = MatchStep::Kind;

namespace {

bool begins_with(ByteView bytes, ByteView start) {
  return bytes.size() >= start.size() && std::ranges::equal(bytes.first(start.size()), start);
}

}  // namespace

LogMatch::LogMatch(OwnLog own, Offset watermark, bool trusted)
    : watermark_(std::clamp(watermark, own.start, own.end)),
      kept_(trusted ? watermark_ : Offset(0)),
      next_(trusted ? std::max(own.start, watermark_ - 1) : kBeforeAll) {
  if (trusted) same_to_ = watermark_;
}

Result<MatchStep> LogMatch::refused(OwnLog own, LeaderLog leader) {
  if (leader.end < kept_) return differs(own, leader);
  if (next_ >= leader.start && next_ <= leader.end) return MatchStep{Kind::kFetch};  // it has something now
  if (same_to_ >= leader.start) {
    next_ = leader.start;
    return MatchStep{Kind::kFetch};
  }
  if (next_ == kBeforeAll && back_ == 1) {
    // Rows were lost since the watermark was written down. Both logs may be the same up to where the epoch
    // began, at best.
    const Offset both_begin = std::max(own.start, leader.start);
    const Offset both_reach = std::min(watermark_, leader.epoch_start);
    if (both_reach > both_begin) {
      next_ = both_reach - 1;
      return MatchStep{Kind::kFetch};
    }
    if (own.start == leader.start) {
      next_ = leader.start;
      same_to_ = next_;
      return MatchStep{Kind::kFetch};
    }
  }
  next_ = leader.start;
  same_to_ = next_;
  return MatchStep{
      .kind = Kind::kStartAnew, .at = next_, .is_covered = back_ == 1 && leader.end >= watermark_};
}

Result<MatchStep> LogMatch::compare(OwnLog own, LeaderLog leader, ByteView ours, ByteView theirs) {
  if (next_ < own.start) {  // old segments went since
    next_ = same_to_ >= own.start ? own.start : kBeforeAll;
    return MatchStep{Kind::kFetch};
  }
  size_t same = 0;
  format::LogBatchIterator batches(theirs, format::PartialTail::kError);
  while (next_ < own.end) {
    if (!STROM_TRY(batches.next())) {
      if (next_ < leader.end) return MatchStep{Kind::kFetch, {}, same};
      break;  // the leader has no more
    }
    const format::LogBatchView& batch = batches.batch();
    if (same == ours.size()) return MatchStep{Kind::kReadOn, {}, same};
    if (!begins_with(ours.subspan(same), batch.bytes())) {
      STROM_TRY(batch.check_crc());
      break;
    }
    same += batch.size();
    next_ = batch.next_offset();
    same_to_ = next_;
  }
  MatchStep step = next_ < own.end ? STROM_TRY(differs(own, leader)) : MatchStep{Kind::kAppend};
  step.same_bytes = same;
  return step;
}

// At next_: from there on the leader has something else, or nothing.
Result<MatchStep> LogMatch::differs(OwnLog own, LeaderLog leader) {
  const Offset first_difference = std::min(next_, leader.end);
  if (first_difference < kept_) {
    return make_error(
        ErrorCode::kLogStorage,
        "the log diverges from the leader's at offset {}, below the high watermark {}: one of the two is "
        "corrupt. Nothing was truncated; check the segments of both with `strom dump`",
        first_difference, kept_);
  }
  if (same_to_ == next_) return MatchStep{Kind::kCut, next_};
  const Offset both_begin = std::max(own.start, leader.start);
  next_ = next_ > both_begin ? std::max(both_begin, next_ - back_) : kBeforeAll;
  back_ *= 2;
  return MatchStep{Kind::kFetch};
}

}  // namespace strom::replica
