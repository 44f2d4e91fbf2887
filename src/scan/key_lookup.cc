#include "scan/key_lookup.h"

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/ipc/dictionary.h>
#include <arrow/ipc/reader.h>
#include <arrow/record_batch.h>

#include "client/lookuper.h"
#include "columnar/arrow_status.h"
#include "format/arrow/writer.h"
#include "tier/table_reader.h"

namespace strom::scan {

namespace {

async::Task<Result<std::vector<format::RowValue>>> find_rows(
    client::Connection* connection, const model::TableInfo* table, const std::vector<model::Column>* columns,
    std::vector<format::RowValue> keys, std::vector<model::TableBucket>* origins, async::Deadline deadline) {
  client::LookupOptions options;
  for (const model::Column& column : *columns) options.columns.push_back(column.name);
  auto lookuper =
      STROM_CO_TRY(co_await client::Lookuper::open(*connection, table->path, std::move(options), deadline));
  Result<std::vector<format::RowValue>> rows =
      make_error(ErrorCode::kTableNotExist, "table {} was recreated during the query", table->path);
  if (const Status same = tier::check_same_columns(lookuper->columns(), *columns); !same.ok()) {
    rows = same.error();
  } else if (lookuper->table().table_id == table->table_id) {
    rows = co_await lookuper->lookup_in_every_bucket(std::move(keys), deadline, origins);
  }
  co_await lookuper->close();
  co_return rows;
}

}  // namespace

Result<columnar::Batch> batch_of_rows(const std::vector<model::Column>& columns,
                                      const std::vector<format::RowValue>& rows) {
  std::vector<model::DataField> fields;
  fields.reserve(columns.size());
  for (const model::Column& column : columns) fields.push_back({column.name, column.type});
  const columnar::SchemaPtr schema = columnar::row_schema(columns);
  if (rows.empty()) return columnar::from_arrow(arrow::RecordBatch::MakeEmpty(schema));
  format::arrow::ArrowWriter writer(model::DataType::row(std::move(fields)));
  for (const format::RowValue& row : rows) STROM_TRY(writer.add(row));
  arrow::io::BufferReader message(arrow::Buffer::FromString(std::string(as_text(writer.finish()))));
  const arrow::ipc::DictionaryMemo no_dictionaries;
  return columnar::from_arrow(arrow::ipc::ReadRecordBatch(schema, &no_dictionaries,
                                                          arrow::ipc::IpcReadOptions::Defaults(), &message));
}

Result<size_t> add_found_rows(FoundRows& found, const std::vector<model::Column>& columns,
                              std::vector<format::RowValue> rows,
                              const std::vector<model::TableBucket>& origins) {
  STROM_CHECK(rows.size() == origins.size(), "{} rows have {} buckets", rows.size(), origins.size());
  std::map<model::TableBucket, std::vector<format::RowValue>> by_bucket;
  for (size_t i = 0; i < rows.size(); ++i) by_bucket[origins[i]].push_back(std::move(rows[i]));
  size_t bytes = 0;
  for (const auto& [bucket, own] : by_bucket)
    bytes += columnar::memory_of(*found[bucket].emplace_back(STROM_TRY(batch_of_rows(columns, own))));
  return bytes;
}

Result<FoundRows> look_up(const Source& source, const model::TableInfo& table,
                          const std::vector<model::Column>& columns,
                          const std::vector<format::RowValue>& keys) {
  std::vector<model::TableBucket> origins;
  std::vector<format::RowValue> rows = STROM_TRY(source.ask([&](client::Admin&, async::Deadline until) {
    return find_rows(&source.connection, &table, &columns, keys, &origins, until);
  }));
  FoundRows found;
  STROM_TRY(add_found_rows(found, columns, std::move(rows), origins));
  return found;
}

}  // namespace strom::scan
