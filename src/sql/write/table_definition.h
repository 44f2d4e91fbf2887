// Turns CREATE TABLE into a table descriptor. Pure; any thread. All errors are kQueryInvalid.
#pragma once

#include <optional>
#include <string>

#include "model/table_info.h"
#include "sql/write/write_statement.h"

namespace strom::sql {

// Flink's name for the number of buckets, which is no table property.
inline constexpr std::string_view kBucketCountOption = "bucket.num";

// Needs `create.columns`. It also takes Flink's options for buckets, aggregations and auto-increment columns.
Result<model::TableDescriptor> table_descriptor(CreateTableStatement create);

// What the table will be like, for checking rows before it exists.
Result<model::TableInfo> provisional_table(const model::TablePath& path,
                                           const model::TableDescriptor& descriptor);

Result<int32_t> parse_bucket_count(std::string_view text);
// Returns a warning if the servers would store the option without acting on it.
std::optional<std::string> custom_option_warning(std::string_view key);

// Lets the rows of a log table never expire, unless it has a TTL or a lake. This is for a table that is
// made from a query or a data frame.
void keep_rows_by_default(CreateTableStatement& create);

}  // namespace strom::sql
