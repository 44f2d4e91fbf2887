// The rules by which the columns of a Paimon data file are resolved: by their names in the schema that the
// file was written with, and from there by field ID. Pure; any thread.
#pragma once

#include "columnar/column_resolution.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

columnar::ColumnRules column_rules(const TableSchema& written);
// The same for a file whose rows are to be written again with the schema `current`.
columnar::ColumnRules rewrite_rules(const TableSchema& written, const TableSchema& current);

}  // namespace strom::paimon
