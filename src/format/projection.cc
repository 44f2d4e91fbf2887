#include "format/projection.h"

#include <limits>

#include "base/endian.h"
#include "format/arrow/layout.h"
#include "format/log_batch_layout.h"

namespace strom::format {
namespace {

Error corrupt(std::string_view what) {
  return make_error(ErrorCode::kCorruptRecord, "failed to project a corrupt Arrow batch: {}", what);
}

Status check_positions(size_t column_count, std::span<const int32_t> positions) {
  if (positions.empty()) {
    return make_error(ErrorCode::kInvalidColumnProjection,
                      "an empty projection is not supported: project at least one column");
  }
  int32_t previous = -1;
  for (int32_t position : positions) {
    if (position < 0 || static_cast<size_t>(position) >= column_count) {
      return make_error(ErrorCode::kInvalidColumnProjection,
                        "projected position {} is out of range: the schema of the batch has {} columns",
                        position, column_count);
    }
    if (position <= previous) {
      return make_error(ErrorCode::kInvalidColumnProjection,
                        "projected positions must ascend without duplicates, but {} follows {}", position,
                        previous);
    }
    previous = position;
  }
  return {};
}

size_t message_start(const LogBatchHeader& batch) {
  return batch.records_start() + (batch.append_only() ? 0 : static_cast<size_t>(batch.record_count));
}

// The head of a result begins with the header of the source.
void set_size(ProjectedBatch& result, LogMagic magic) {
  store_le(result.head.data() + layout::kLength, static_cast<int32_t>(result.size - kLogBatchOverhead));
  const size_t statistics = layout::of(magic).statistics_size;
  if (statistics != 0) store_le(result.head.data() + statistics, int32_t{0});
}

}  // namespace

Result<ProjectionPlan> ProjectionPlan::make(const model::Schema& schema, std::span<const int32_t> positions) {
  STROM_TRY(check_positions(schema.columns().size(), positions));
  std::vector<arrow::Layout> columns;
  for (const model::Column& column : schema.columns()) columns.push_back(arrow::layout_of(column.type));
  ProjectionPlan plan;
  plan.message_ = arrow::MessageProjection(columns, positions);
  return plan;
}

Result<size_t> projection_head_size(const LogBatchHeader& batch, ByteView bytes) {
  constexpr size_t kMessageStart = 8;
  if (batch.is_empty()) return batch.header_size();
  const size_t message = message_start(batch);
  if (message + kMessageStart > batch.size) return corrupt("it ends before its Arrow message");
  if (message + kMessageStart > bytes.size()) return message + kMessageStart;
  const size_t size = message + STROM_TRY(arrow::message_head_size(bytes.subspan(message)));
  if (size > batch.size) return corrupt("it ends inside the metadata of its Arrow message");
  return size;
}

Result<ProjectedBatch> project_batch(const LogBatchHeader& batch, ByteView bytes,
                                     const ProjectionPlan& plan) {
  const ByteView header = bytes.first(batch.header_size());
  ProjectedBatch result;
  if (batch.is_empty()) {
    append(result.head, header);
  } else {
    const size_t message = message_start(batch);
    if (message > bytes.size()) return corrupt("it ends before its Arrow message");
    const ByteView change_types = bytes.subspan(batch.records_start(), message - batch.records_start());
    result.head.reserve(header.size() + change_types.size() + plan.message().largest_head());
    append(result.head, header);
    append(result.head, change_types);
    STROM_TRY(plan.message().apply(bytes.subspan(message), batch.size - message, result.head, result.parts));
    for (arrow::MessagePart& part : result.parts) part.start += message;
  }
  result.size = result.head.size();
  for (const arrow::MessagePart& part : result.parts) result.size += part.size;
  if (result.size > size_t{std::numeric_limits<int32_t>::max()}) {
    return corrupt(fmt::format("the result would have {} bytes", result.size));
  }
  set_size(result, batch.magic);
  return result;
}

}  // namespace strom::format
