#include "tier/bucket_plan.h"

#include "model/lake_lineage.h"
#include "model/names.h"

namespace strom::tier {

std::string describe(const SourceBucket& bucket) {
  if (!bucket.partition) return fmt::format("bucket {}", bucket.id.bucket);
  return fmt::format("bucket {} of partition {}", bucket.id.bucket, *bucket.partition);
}

Result<std::optional<BucketPlan>> plan_bucket(const model::TableInfo& table, const SourceBucket& source,
                                              std::optional<model::Offset> tiered) {
  using columnar::WriteMode;
  const model::Offset from = tiered.value_or(model::Offset(0));
  if (from == source.end) return std::optional<BucketPlan>();
  if (from > source.end) {
    return make_error(ErrorCode::kLogOffsetOutOfRange,
                      "the lake has {} up to offset {}, but its log ends at {}, so the log lost records; {}",
                      describe(source), from, source.end, model::lake_repair_advice(table.path));
  }
  if (from >= source.start)
    return std::optional(BucketPlan{source, WriteMode::kChanges, from, tiered.has_value()});
  if (table.has_primary_key() && !source.is_historical()) {
    return std::optional(BucketPlan{source, tiered ? WriteMode::kReplace : WriteMode::kBackfill, from});
  }
  const std::string* accepted = table.custom_properties.find(kAcceptGapsKey);
  if (tiered && (accepted == nullptr || !model::equal_ignoring_case(*accepted, "true"))) {
    return make_error(
        ErrorCode::kLogOffsetOutOfRange,
        "offsets {} to {} of {} were deleted before they were tiered; to go on without them, {}, "
        "or set the table property {}=true",
        from, source.start.value - 1, describe(source), model::lake_repair_advice(table.path),
        kAcceptGapsKey);
  }
  return std::optional(BucketPlan{source, WriteMode::kChanges, source.start});
}

}  // namespace strom::tier
