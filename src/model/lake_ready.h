// A lake format decides how clients encode and hash keys, so a table that may get a lake later needs the
// format from the start. coordinator/plan/table_defaults.h decides which tables get one.
#pragma once

#include <string_view>

#include "model/table_info.h"

namespace strom::model {

// In release 0.4, this custom property of a new table asks for the default lake format. It is not stored.
inline constexpr std::string_view kLakeReadyKey = "strom.lake-ready";

// Whether a new table names its lake format or its KV format, as the output of SHOW CREATE TABLE does. A log
// table has no KV format, so it does without a lake format by disabling its lake.
inline bool chooses_key_layout(const TableDescriptor& table) {
  return table.properties.contains(kLakeFormatKey) ||
         table.properties.contains(table.has_primary_key() ? kKvFormatVersionKey : kLakeEnabledKey);
}

inline bool is_bucketed_by_primary_key(const TableDescriptor& table) {
  return table.has_primary_key() &&
         (table.bucket_keys().empty() ||
          table.bucket_keys() == physical_primary_key(table.schema, table.partition_keys));
}

}  // namespace strom::model
