#include "sql/flight/batches.h"

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/ipc/reader.h>
#include <arrow/ipc/writer.h>
#include <arrow/json/from_string.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/quantity.h"
#include "columnar/arrow_status.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

Error invalid_client_data(const arrow::Status& status) {
  return make_error(kQueryInvalid, "invalid Arrow data: {}", status.message());
}

Status count_parameter_rows(const arrow::RecordBatch& batch, int64_t& rows) {
  STROM_TRY(validate_client_batch(batch));
  if (batch.num_rows() > kMaxParameterRows - rows) {
    return make_error(kQueryInvalid, "a statement has more than {} parameter rows; use bulk ingest",
                      kMaxParameterRows);
  }
  rows += batch.num_rows();
  return {};
}

}  // namespace

Result<std::vector<columnar::Batch>> split_by_bytes(const columnar::Batch& batch, int64_t max_bytes) {
  std::vector<columnar::Batch> parts;
  std::vector<columnar::Batch> pending{batch};  // The next slice is last.
  while (!pending.empty()) {
    columnar::Batch next = std::move(pending.back());
    pending.pop_back();
    int64_t bytes = 0;
    STROM_TRY(columnar::from_arrow(arrow::ipc::GetRecordBatchSize(*next, &bytes)));
    if (bytes <= max_bytes || next->num_rows() <= 1) {
      parts.push_back(std::move(next));
    } else {
      pending.push_back(next->Slice(next->num_rows() / 2));
      pending.push_back(next->Slice(0, next->num_rows() / 2));
    }
  }
  return parts;
}

Result<columnar::Batch> batch_from_json(const columnar::SchemaPtr& schema, const std::string& rows) {
  const auto array = STROM_TRY(
      columnar::from_arrow(arrow::json::ArrayFromJSONString(arrow::struct_(schema->fields()), rows)));
  return columnar::from_arrow(arrow::RecordBatch::FromStructArray(array));
}

Result<columnar::Batch> count_batch(int64_t count) {
  return batch_from_json(arrow::schema({arrow::field("Count", arrow::int64())}),
                         fmt::format("[[{}]]", count));
}

Result<std::string> serialize_schema(const arrow::Schema& schema) {
  return STROM_TRY(columnar::from_arrow(arrow::ipc::SerializeSchema(schema)))->ToString();
}

Status validate_client_batch(const arrow::RecordBatch& batch) {
  const arrow::Status valid = batch.ValidateFull();
  return valid.ok() ? Status() : invalid_client_data(valid);
}

Result<std::string> write_parameters(const columnar::SchemaPtr& schema, columnar::BatchStream batches,
                                     int64_t max_bytes) {
  if (schema->num_fields() == 0) {
    while (STROM_TRY(batches()) != nullptr) {
    }
    return std::string();
  }
  const auto output = STROM_TRY(columnar::from_arrow(arrow::io::BufferOutputStream::Create()));
  const auto writer = STROM_TRY(columnar::from_arrow(arrow::ipc::MakeStreamWriter(output, schema)));
  int64_t rows = 0;
  for (bool ended = false; !ended;) {
    const columnar::Batch batch = STROM_TRY(batches());
    ended = batch == nullptr;
    if (!ended) STROM_TRY(count_parameter_rows(*batch, rows));
    STROM_TRY(columnar::from_arrow(ended ? writer->Close() : writer->WriteRecordBatch(*batch)));
    if (STROM_TRY(columnar::from_arrow(output->Tell())) > max_bytes) {
      return make_error(kQueryInvalid,
                        "the parameters take more than {}; send fewer rows, or use bulk ingest",
                        format_memory_size(max_bytes));
    }
  }
  return STROM_TRY(columnar::from_arrow(output->Finish()))->ToString();
}

Result<ParameterRows> read_parameters(const std::string& stream) {
  if (stream.empty()) return ParameterRows();
  const auto reader = arrow::ipc::RecordBatchStreamReader::Open(
      std::make_shared<arrow::io::BufferReader>(arrow::Buffer::FromString(stream)));
  if (!reader.ok()) return invalid_client_data(reader.status());
  arrow::FieldVector fields = (*reader)->schema()->fields();
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i]->name().find_first_not_of("0123456789") == std::string::npos)
      fields[i] = fields[i]->WithName(std::to_string(i + 1));
  }
  ParameterRows parameters{.given = !fields.empty()};
  const columnar::SchemaPtr schema = arrow::schema(std::move(fields));
  while (true) {
    const auto batch = (*reader)->Next();
    if (!batch.ok()) return invalid_client_data(batch.status());
    if (*batch == nullptr) return parameters;
    STROM_TRY(count_parameter_rows(**batch, parameters.rows));
    parameters.batches.push_back(arrow::RecordBatch::Make(schema, (*batch)->num_rows(), (*batch)->columns()));
  }
}

}  // namespace strom::sql
