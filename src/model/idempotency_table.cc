#include "model/idempotency_table.h"

#include "model/table_options.h"

namespace strom::model {

const TablePath& idempotency_table_path() {
  static const TablePath path{std::string(kSystemDatabase), "idempotency_keys"};
  return path;
}

TableDescriptor idempotency_table_descriptor() {
  SchemaBuilder schema;
  schema.column("key", DataType::bytes()).column("content", DataType::bytes()).primary_key({"key"});
  TableDescriptor table{.schema = schema.build().value(),
                        .comment = "Hashes of the idempotency keys of the HTTP API, and of their requests.",
                        .distribution = Distribution{1, {"key"}}};
  table.properties.set(kMergeEngineKey, "first_row");
  table.properties.set(kKvTtlKey, "1 d");
  table.properties.set(kLogFormatKey, to_string(LogFormat::kCompacted));
  table.properties.set(kLogTtlKey, "1 d");
  return table;
}

}  // namespace strom::model
