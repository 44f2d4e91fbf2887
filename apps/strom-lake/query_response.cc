#include "query_response.h"

#include <arrow/ipc/writer.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/arrow_status.h"
#include "json/json.h"
#include "printed_values.h"
#include "sql/flight/batches.h"
#include "sql/worker_stream.h"
#include "text/value_text.h"

namespace strom::app {

namespace {

using ResultReader = std::function<Status(sql::SqlResult&)>;

constexpr size_t kMaxResponseBytes = size_t{16} << 20;
constexpr size_t kBytesPerCell = 4;  // quotes and comma, or null

Result<nlohmann::json> json_response(sql::SqlResult& result, int64_t row_limit) {
  using nlohmann::json;
  json response{{"columns", json::array()}, {"rows", json::array()}, {"truncated", true}};
  if (result.changed_rows) response["changed_rows"] = std::to_string(*result.changed_rows);
  std::vector<model::DataType> types;
  for (const auto& field : result.schema->fields()) {
    response["columns"].push_back({{"name", field->name()}, {"type", result.types[types.size()]}});
    types.push_back(printed_type(*field->type()));
  }
  json& rows = response["rows"];
  size_t bytes = 0;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (std::ssize(rows) == row_limit) return response;
      json cells = json::array();
      for (const auto& column : batch->columns()) {
        const format::Value value = printed_value(*column, row);
        std::string text = value.is_null() ? "" : text::value_text(value, types[cells.size()]);
        bytes += text.size() + kBytesPerCell;
        cells.push_back(value.is_null() ? json() : json(std::move(text)));
      }
      if (bytes > kMaxResponseBytes) return response;
      rows.push_back(std::move(cells));
    }
  }
  response["truncated"] = false;
  return response;
}

struct SandboxStatement {
  sql::WorkerCall& call;
  std::string text;
  sql::ParameterRows parameters;
};

// Runs the statement once for each parameter row, or once if it has no parameters.
Status execute_each(SandboxStatement& statement, const ResultReader& read) {
  const auto execute = [&](const columnar::Batch& row) -> Status {
    STROM_TRY(statement.call.check_stopped());
    sql::SqlResult result = STROM_TRY(statement.call.engine.execute(statement.text, row));
    return read(result);
  };
  if (!statement.parameters.given) return execute(nullptr);
  int64_t number = 0;
  for (const columnar::Batch& batch : statement.parameters.batches) {
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      const int64_t before = *statement.call.acknowledged;
      Status done = execute(batch->Slice(row, 1));
      ++number;
      if (done.ok()) continue;
      if (statement.parameters.rows == 1) return done;
      return reword(
          done.error(), "parameter row {}: {}{}", number, done.error().message,
          before > 0 ? fmt::format(". For earlier parameter rows, {} rows were acknowledged", before) : "");
    }
  }
  return {};
}

using ArrowStreamWriter = std::shared_ptr<arrow::ipc::RecordBatchWriter>;

Result<ArrowStreamWriter> open_arrow_response(sql::WorkerOutput& out, const columnar::SchemaPtr& schema) {
  return columnar::from_arrow(arrow::ipc::MakeStreamWriter(std::make_shared<sql::WorkerStream>(out), schema));
}

Status write_arrow_stream(sql::WorkerOutput& out, const columnar::SchemaPtr& schema,
                          const columnar::Batch& batch) {
  const ArrowStreamWriter writer = STROM_TRY(open_arrow_response(out, schema));
  if (batch != nullptr) STROM_TRY(columnar::from_arrow(writer->WriteRecordBatch(*batch)));
  return columnar::from_arrow(writer->Close());
}

Status stream_query_rows(SandboxStatement& statement) {
  if (statement.parameters.given && statement.parameters.rows == 0)
    return make_error(sql::kQueryInvalid, "expected at least one parameter row for a query, found none");
  columnar::SchemaPtr schema;
  ArrowStreamWriter sink;
  STROM_TRY(execute_each(statement, [&](sql::SqlResult& result) -> Status {
    if (sink == nullptr) {
      schema = result.schema;
      sink = STROM_TRY(open_arrow_response(statement.call.out, schema));
    } else if (!schema->Equals(*result.schema)) {
      return make_error(sql::kQueryInvalid,
                        "the result has other columns than for the first row; cast the parameters");
    }
    while (const columnar::Batch batch = STROM_TRY(result.rows())) {
      for (const columnar::Batch& part : STROM_TRY(sql::split_by_bytes(batch)))
        STROM_TRY(columnar::from_arrow(sink->WriteRecordBatch(*part)));
      STROM_TRY(statement.call.out.flush());
    }
    return {};
  }));
  return columnar::from_arrow(sink->Close());
}

Status stream_update_count(SandboxStatement& statement) {
  int64_t count = 0;
  STROM_TRY(execute_each(statement, [&](sql::SqlResult& result) -> Status {
    while (STROM_TRY(result.rows()) != nullptr) {
    }
    count += result.changed_rows.value_or(0);
    return {};
  }));
  const columnar::Batch batch = STROM_TRY(sql::count_batch(count));
  return write_arrow_stream(statement.call.out, batch->schema(), batch);
}

Status stream_description(SandboxStatement& statement) {
  sql::SqlDescription found = STROM_TRY(statement.call.engine.describe(statement.text));
  if (found.parameters == nullptr) found.parameters = arrow::schema(arrow::FieldVector());
  if (found.schema == nullptr && !found.writes && found.parameters->num_fields() == 0)
    found.schema = STROM_TRY(statement.call.engine.execute(statement.text)).schema;
  arrow::FieldVector fields{arrow::field("parameters", arrow::struct_(found.parameters->fields()))};
  if (!found.writes) {
    fields.push_back(
        arrow::field("result", arrow::struct_(found.schema ? found.schema->fields() : arrow::FieldVector())));
  }
  return write_arrow_stream(statement.call.out, arrow::schema(std::move(fields)), nullptr);
}

}  // namespace

Status respond_with_json(sql::WorkerCall& call) {
  const auto begin = std::chrono::steady_clock::now();
  const std::string statement = STROM_TRY(sql::single_statement(call));
  if (!call.parameters.empty()) return make_error(sql::kQueryInvalid, "parameters need the format arrow");
  sql::SqlResult result = STROM_TRY(call.engine.execute(statement));
  nlohmann::json response = STROM_TRY(json_response(result, call.request.row_limit));
  if (const auto texts = call.out.warnings(); !texts.empty()) response["warnings"] = texts;
  response["elapsed_ms"] =
      std::chrono::duration_cast<Millis>(std::chrono::steady_clock::now() - begin).count();
  return call.out.write(json::print(response) + '\n');
}

Status respond_with_arrow(sql::WorkerCall& call) {
  SandboxStatement statement{call, STROM_TRY(sql::single_statement(call)), {}};
  statement.parameters = STROM_TRY(sql::read_parameters(call.parameters));
  using Action = serve::WorkerRequest::Action;
  if (call.request.action == Action::kDescribe) return stream_description(statement);
  return call.request.action == Action::kUpdate ? stream_update_count(statement)
                                                : stream_query_rows(statement);
}

}  // namespace strom::app
