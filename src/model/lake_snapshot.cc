#include "model/lake_snapshot.h"

#include <nlohmann/json.hpp>

#include "model/bucket_numbers.h"
#include "model/json.h"

namespace strom::model {

// The offsets files of producers have the same layout.
Result<std::string> LakeOffsetsFile::to_json() const {
  BucketNumbers numbers;
  for (const auto& [bucket, offset] : offsets) numbers.emplace_hint(numbers.end(), bucket, offset.value);
  return numbers_to_json(NumbersKind::kProducer, table, numbers);
}

Result<LakeOffsetsFile> LakeOffsetsFile::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, ErrorCode::kUnknownServerError));
  const JsonObject object(json, ErrorCode::kUnknownServerError, "lake offsets file");
  LakeOffsetsFile file{TableId(STROM_TRY(object.int64("table_id"))), {}};
  const BucketNumbers numbers = STROM_TRY(parse_numbers(NumbersKind::kProducer, text));
  for (const auto& [bucket, number] : numbers) {
    if (number >= 0) file.offsets.emplace_hint(file.offsets.end(), bucket, Offset(number));
  }
  return file;
}

std::string_view to_string(TieringState state) {
  switch (state) {
    case TieringState::kScheduled:
      return "scheduled";
    case TieringState::kPending:
      return "pending";
    case TieringState::kTiering:
      return "tiering";
    case TieringState::kFailed:
      return "failed";
  }
  return "unknown";
}

}  // namespace strom::model
