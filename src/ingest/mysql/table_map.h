// TableMap: a table's definition as the binlog gives it before each statement's rows. Pure, apart from the
// Catalog.
#pragma once

#include "ingest/mysql/catalog.h"
#include "ingest/mysql/field_type.h"

namespace strom::ingest::mysql {

struct LogColumn : Column {
  FieldType field = FieldType::kBlob;
  // A value has a length prefix of `prefix_bytes`, or if that is 0, a size of `fixed_bytes`.
  size_t prefix_bytes = 0;
  size_t fixed_bytes = 0;
  size_t padded_bytes = 0;          // of CHAR and BINARY, whose padding the binlog omits
  std::vector<std::string> labels;  // of ENUM and SET, in the column's character set
  bool hidden = false;              // the server added it for an index, and queries do not show it
  bool excluded = false;            // by the pipeline's rules
};

struct TableMap {
  std::vector<LogColumn> columns;
  std::shared_ptr<const SourceTable> table;  // without the hidden columns
  bool append_only = false;
};

// `definition` is the part of the event after the table's name. Fails with kCorruptMessage, with kTableBroken
// if the rows cannot be decoded, or with an error of the catalog.
Result<TableMap> parse_table_map(const SourceName& name, ByteView definition, const Dialect& dialect,
                                 Catalog& catalog);

}  // namespace strom::ingest::mysql
