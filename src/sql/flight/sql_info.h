// What Flight SQL clients are told about the server, its SQL dialect and its column types. Pure.
#pragma once

#include <optional>
#include <vector>

#include "columnar/batch.h"
#include "sql/flight/server.h"

namespace strom::sql {

columnar::SchemaPtr sql_info_schema();
// The result of CommandGetSqlInfo. An empty `wanted` asks for everything.
Result<columnar::Batch> sql_info(const FlightOptions& options, const std::vector<uint32_t>& wanted);

columnar::SchemaPtr type_info_schema();
// The result of CommandGetXdbcTypeInfo, for all types or for those with this code of java.sql.Types.
Result<columnar::Batch> type_info(std::optional<int32_t> data_type);

// The name of a column's type in SQL, without length, precision or element types.
std::string sql_type_name(const model::DataType& type);

}  // namespace strom::sql
