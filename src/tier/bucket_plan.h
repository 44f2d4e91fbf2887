// What a round reads from one bucket. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "columnar/lake_table.h"
#include "tier/table_reader.h"

namespace strom::tier {

// A custom table property: with `true`, tiering resumes after records that were deleted before it read them.
inline constexpr std::string_view kAcceptGapsKey = "strom.lake.accept-gaps";

struct BucketPlan {
  SourceBucket source;
  // The other modes read the KV state. kReplace stands for deleting the keys that it no longer has.
  columnar::WriteMode mode = columnar::WriteMode::kChanges;
  model::Offset from;                      // kChanges: up to source.end
  bool is_continued = false;               // see columnar::LakeBucket
  std::vector<columnar::Split> base = {};  // An undo writes these rows first.
};

// nullopt if the lake is up to date. `tiered` is the first offset that the lake lacks, if the bucket was ever
// tiered. kLogOffsetOutOfRange with a remedy if going on would skip or repeat records (LAKE-8).
Result<std::optional<BucketPlan>> plan_bucket(const model::TableInfo& table, const SourceBucket& source,
                                              std::optional<model::Offset> tiered);

// "bucket 3" or "bucket 3 of partition eu".
std::string describe(const SourceBucket& bucket);

}  // namespace strom::tier
