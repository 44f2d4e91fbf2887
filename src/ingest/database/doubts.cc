#include "ingest/database/doubts.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::ingest::database {

namespace {

// A checkpoint stores a reason for each table.
constexpr size_t kMaxReasonBytes = 160;
constexpr int64_t kAlwaysDeletableRows = 100;

}  // namespace

Doubts Doubts::of(const Doubt& doubt) {
  using enum Doubt::Kind;
  Doubts doubts{.reason = doubt.reason.empty() ? "the source table was changed"
                                               : excerpt(doubt.reason, kMaxReasonBytes),
                .truncated = doubt.kind == kTruncated || doubt.kind == kMaybeTruncated,
                .cascaded = doubt.kind == kCascade,
                .redefined = doubt.kind == kDefinition || doubt.kind == kSwapped,
                .swapped = doubt.kind == kSwapped,
                .exchanged = doubt.kind == kExchanged,
                .only_removed = doubt.kind == kExchanged || doubt.kind == kTruncated};
  if (doubt.kind == kNewPartition && doubt.partition != 0) doubts.partitions = {doubt.partition};
  return doubts;
}

void Doubts::add(const Doubts& other) {
  if (other.empty()) return;
  const bool whole_table = other.partitions.empty() || (!empty() && partitions.empty());
  only_removed = (empty() || only_removed) && other.only_removed;
  if (empty() || !partitions.empty() || (other.truncated && !truncated)) reason = other.reason;
  truncated = truncated || other.truncated;
  cascaded = cascaded || other.cascaded;
  redefined = redefined || other.redefined;
  swapped = swapped || other.swapped;
  exchanged = exchanged || other.exchanged;
  resumed = resumed || other.resumed;
  resynced = resynced || other.resynced;
  for (const uint32_t partition : other.partitions) {
    if (std::ranges::count(partitions, partition) == 0) partitions.push_back(partition);
  }
  if (whole_table || partitions.size() > kMaxDoubtedPartitions) partitions.clear();
}

bool Doubts::allow_writes(const model::PipelineRules& rules) const {
  return rules.auto_repair || resumed || resynced ||
         (truncated && rules.on_truncate == model::OnTruncate::kDelete);
}

bool Doubts::lift_deletion_limit(const model::PipelineRules& rules) const {
  return resynced || (truncated ? rules.on_truncate == model::OnTruncate::kDelete : cascaded);
}

bool KeyCount::exceeds_deletion_limit() const {
  return absent > 0 && (absent >= keys || (absent > kAlwaysDeletableRows && absent * 10 > keys));
}

}  // namespace strom::ingest::database
