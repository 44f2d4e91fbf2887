// What the one lake commit of a refill (model/refill.h) writes after it has removed the scope's rows. Blocks;
// any thread except a loop. Rationale: docs/decisions/0121-refills.md.
#pragma once

#include "lake/round.h"
#include "tier/bucket_copy.h"

namespace strom::tier {

struct RefillPlan {
  std::vector<BucketPlan> buckets;
  // The lake has these buckets up to these offsets afterwards, whatever their plans have read.
  model::LakeOffsets ends;
  // These old rows return, and belong to none of the buckets.
  std::vector<columnar::Split> others;
};

// Returns whether the lake's partition with these values is in the scope.
bool is_in_scope(const model::TableInfo& table, const model::RefillScope& scope,
                 const std::vector<format::Value>& partition);

// `buckets` are those of the scope, and `old` the splits of the snapshot that an undo restores. Pure.
Result<RefillPlan> plan_refill(const model::TableInfo& table, const lake::RefillOrder& order,
                               const std::vector<SourceBucket>& buckets, std::vector<columnar::Split> old);

// Writes RefillPlan::others.
Status copy_splits(const BucketCopy& copy, const std::vector<columnar::Split>& splits);

}  // namespace strom::tier
