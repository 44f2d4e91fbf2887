// Column: what the catalog and the binlog both know about a column, and its type in Strom. Values only.
// The mapping is listed in docs/reference/ingest.md.
#pragma once

#include <string>

#include "ingest/mysql/charset.h"
#include "ingest/source.h"

namespace strom::ingest::mysql {

enum class ColumnKind : uint8_t {
  kInteger,
  kYear,
  kBit,
  kFloat,
  kDouble,
  kDecimal,
  kDate,
  kTime,
  kTimeText,  // a TIME that is stored as a string
  kDateTime,
  kTimestamp,
  kText,
  kBytes,
  kEnum,
  kSet,
  kJson,  // only in MySQL; MariaDB's JSON is text
  kUuid,
  kInet4,
  kInet6,
};

struct Column {
  std::string name;
  ColumnKind kind = ColumnKind::kBytes;
  int size = 0;   // bytes of an integer, bits of a BIT, or digits of a DECIMAL
  int scale = 0;  // digits after the point, also of seconds
  bool is_unsigned = false;
  bool in_key = false;
  Charset* charset = nullptr;  // set for kText, kEnum and kSet; the Catalog owns it
};

// The properties of the server and the pipeline that decoding depends on.
struct Dialect {
  bool mariadb = false;
  bool time_as_string = false;

  // Strom's TIME has only milliseconds.
  ColumnKind time_kind(int scale) const {
    return time_as_string || scale > 3 ? ColumnKind::kTimeText : ColumnKind::kTime;
  }
};

model::DataType target_type(const Column& column);

// These return identifiers for SQL. A table's is also its SourceTable::id.
std::string quote_name(std::string_view name);
std::string quote_table(const SourceName& name);
// Returns an SQL string literal that means the same in every sql_mode.
std::string string_literal(std::string_view bytes, std::string_view charset = "utf8mb4");

}  // namespace strom::ingest::mysql
