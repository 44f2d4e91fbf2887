#include "api_format.h"

#include <algorithm>

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/ipc/writer.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "client/own_rights.h"
#include "columnar/arrow_status.h"
#include "format/arrow/ipc_stream.h"
#include "format/arrow/writer.h"
#include "printed_values.h"
#include "sql/flight/batches.h"
#include "text/json_parameter.h"
#include "text/result_text.h"

namespace strom::app {

namespace {

constexpr int64_t kApiBatchBytes = 1 << 20;

// Returns null if the statement has no such parameter, or does not say which it has.
const arrow::Field* described_parameter(const columnar::SchemaPtr& described, std::string_view name) {
  if (described == nullptr) return nullptr;
  for (const auto& field : described->fields()) {
    if (equal_ignoring_case(field->name(), name)) return field.get();
  }
  return nullptr;
}

// Unlike printed_type(), it keeps dates and times. SQL would compare a nested one as text.
model::DataType expected_parameter_type(const arrow::DataType& type) {
  using model::DataType;
  const auto child = [](const arrow::DataType& parent, int index) {
    return expected_parameter_type(*parent.field(index)->type());
  };
  DataType expected = printed_type(type);
  if (type.id() == arrow::Type::DATE32) return DataType::date();
  if (type.id() == arrow::Type::TIME64) return DataType::time(3);
  if (type.id() == arrow::Type::TIMESTAMP) {
    const auto& time = static_cast<const arrow::TimestampType&>(type);
    const int32_t precision = time.unit() == arrow::TimeUnit::NANO ? 9 : 6;
    return time.timezone().empty() ? DataType::timestamp(precision) : DataType::timestamp_ltz(precision);
  }
  if (expected.root == model::TypeRoot::kArray) return DataType::array(child(type, 0));
  if (expected.root == model::TypeRoot::kMap)
    return DataType::map(child(*type.field(0)->type(), 0), child(*type.field(0)->type(), 1));
  for (size_t i = 0; i < expected.fields.size(); ++i)
    expected.fields[i].type = child(type, static_cast<int>(i));
  return expected;
}

// Gives a null, or a list without a value, no type, so that SQL compares it with any.
Result<columnar::Batch> without_type(const columnar::Batch& row, int column, const text::Json& given) {
  const auto field =
      arrow::field(row->column_name(column), given.is_array() ? arrow::list(arrow::null()) : arrow::null());
  const columnar::Batch value =
      STROM_TRY(sql::batch_from_json(arrow::schema({field}), "[[" + json::print(given) + "]]"));
  return columnar::from_arrow(row->SetColumn(column, field, value->column(0)));
}

Result<columnar::Batch> parameter_batch(const std::vector<model::DataField>& fields,
                                        const format::RowValue& row) {
  format::arrow::ArrowWriter values(model::DataType::row(fields));
  if (const Status added = values.add(row); !added.ok())
    return make_error(sql::kQueryInvalid, "invalid parameter: {}", added.error().message);
  format::arrow::IpcWriter ipc(format::arrow::IpcKind::kStream, fields);
  std::string stream(as_text(ipc.begin()));
  stream += as_text(ipc.add(values.finish()));
  stream += as_text(ipc.end());
  const sql::ParameterRows rows = STROM_TRY(sql::read_parameters(stream));
  return rows.batches.at(0);
}

// The request's parameters are empty, or a JSON object whose member `parameters` has at least one value.
Result<columnar::Batch> bind_api_parameters(sql::WorkerCall& call, const std::string& statement) {
  if (call.parameters.empty()) return columnar::Batch();
  const text::Json body = STROM_TRY(text::parse_json_record(call.parameters));
  const text::Json& given = body.at("parameters");
  // If the description fails, the execution reports why.
  const auto description = call.engine.describe(statement);
  const columnar::SchemaPtr described = description.ok() ? description->parameters : nullptr;
  std::vector<model::DataField> fields;
  format::RowValue row;
  std::vector<std::pair<int, const text::Json*>> untyped;
  for (const auto& member : given.items()) {
    const std::string name = given.is_array() ? std::to_string(fields.size() + 1) : member.key();
    const arrow::Field* field = described_parameter(described, name);
    if (field == nullptr && described != nullptr && described->num_fields() > 0) {
      return make_error(
          sql::kQueryInvalid,
          "the statement has no parameter ${}; pass an array for ? and $1, and an object for $name",
          excerpt(name));
    }
    std::optional<model::DataType> expected;
    if (field != nullptr && field->type()->id() != arrow::Type::NA)
      expected = expected_parameter_type(*field->type());
    auto bound = text::bind_json_parameter(member.value(), expected ? &*expected : nullptr);
    if (!bound.ok())
      return make_error(sql::kQueryInvalid, "invalid parameter ${}: {}", excerpt(name),
                        bound.error().message);
    const text::Json& value = member.value();
    const bool is_void = value.is_array() ? std::all_of(value.begin(), value.end(),
                                                        [](const text::Json& one) { return one.is_null(); })
                                          : value.is_null();
    if (is_void && !expected) untyped.emplace_back(static_cast<int>(fields.size()), &value);
    fields.push_back({name, std::move(bound->type)});
    row.fields.push_back(std::move(bound->value));
  }
  columnar::Batch batch = STROM_TRY(parameter_batch(fields, row));
  for (const auto& [column, value] : untyped) batch = STROM_TRY(without_type(batch, column, *value));
  return batch;
}

// In every format, a frame has whole rows or messages, and the parent writes the end. So it can always make a
// failure visible.
Status write_api_arrow(sql::WorkerCall& call, sql::SqlResult& result) {
  const auto sink = STROM_TRY(columnar::from_arrow(arrow::io::BufferOutputStream::Create()));
  const auto writer = STROM_TRY(columnar::from_arrow(arrow::ipc::MakeStreamWriter(sink, result.schema)));
  bool any = false;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (const columnar::Batch& part : STROM_TRY(sql::split_by_bytes(batch, kApiBatchBytes))) {
      STROM_TRY(columnar::from_arrow(writer->WriteRecordBatch(*part)));
      const auto messages = STROM_TRY(columnar::from_arrow(sink->Finish()));
      STROM_TRY(columnar::from_arrow(sink->Reset()));
      STROM_TRY(call.out.write_message(std::string_view(*messages)));
      any = true;
    }
  }
  if (any) return {};
  return call.out.write_message(STROM_TRY(sql::serialize_schema(*result.schema)));
}

Status write_api_text(sql::WorkerCall& call, sql::SqlResult& result, text::ResultFormat format) {
  std::vector<text::ResultColumn> columns;
  for (const auto& field : result.schema->fields()) {
    columns.push_back(
        {field->name(), printed_type(*field->type(), Timestamps::kTyped), result.types[columns.size()]});
  }
  text::ResultText rows(format, std::move(columns), call.request.arguments.contains("quote-bigints"));
  size_t warned = 0;
  const auto warn = [&] {
    const std::vector<std::string> warnings = rows.warnings();
    for (; warned < warnings.size(); ++warned) call.source.warn(warnings[warned]);
  };
  warn();
  std::string out;
  rows.begin(out);
  STROM_TRY(call.out.write_message(out));
  format::RowValue row;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    const arrow::ArrayVector& arrays = batch->columns();
    for (int64_t i = 0; i < batch->num_rows(); ++i) {
      row.fields.clear();
      for (const auto& array : arrays) row.fields.push_back(printed_value(*array, i));
      out.clear();
      rows.add(out, row);
      STROM_TRY(call.out.write_message(out));
    }
    warn();
  }
  return {};
}

// A statement that qualifies its names works anyway.
void warn_of_unknown_database(const sql::WorkerCall& call) {
  const std::string& name = call.request.database;
  if (name == serve::WorkerRequest().database) return;
  const auto known = call.source.ask([&](client::Admin&, async::Deadline until) {
    return client::visible_databases(call.source.connection, until);
  });
  const auto is_it = [&](const std::string& own) { return equal_ignoring_case(own, name); };
  if (known.ok() && std::ranges::none_of(*known, is_it))
    call.source.warn(fmt::format("database {} of the field `database` not found", name));
}

}  // namespace

Status run_api_format(sql::WorkerCall& call) {
  const std::string* name = call.request.arguments.find("output");
  const auto output = text::parse_result_format(name != nullptr ? *name : "");
  if (!output) return make_error(sql::kQueryInvalid, "invalid query request: unknown output");
  // This tells the parent that the statement has left the queue.
  STROM_TRY(call.out.write_head("started"));
  STROM_TRY(call.out.flush());
  warn_of_unknown_database(call);
  const std::string statement = STROM_TRY(sql::single_statement(call));
  const columnar::Batch parameters = STROM_TRY(bind_api_parameters(call, statement));
  sql::SqlResult result = STROM_TRY(call.engine.execute(statement, parameters));
  if (result.changed_rows) call.out.set_trailer(std::to_string(*result.changed_rows));
  if (output == text::ResultFormat::kArrow) return write_api_arrow(call, result);
  return write_api_text(call, result, *output);
}

}  // namespace strom::app
