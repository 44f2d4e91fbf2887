// Key columns whose type a target cannot have. No table has an ARRAY in its key. Iceberg also has no FLOAT or
// DOUBLE there, and no bucket key of BOOLEAN, TINYINT, SMALLINT or TIMESTAMP_LTZ. Such a column gets a
// substitute type that loses nothing. Pure. Usage: docs/reference/ingest.md.
#pragma once

#include "format/row/value.h"
#include "model/schema.h"
#include "model/table_options.h"

namespace strom::ingest::database {

// Returns the nullable substitute, or nothing for a type that every key can have.
std::optional<model::DataType> substitute_key_type(const model::DataType& source);
bool is_key_substitute(const model::DataType& source, const model::DataType& target);

// These convert a value of the type `source` to its substitute, and back. Null stays null. The second fails
// with kCorruptRecord for a value that the first cannot have made.
void substitute_key(format::Value& value, const model::DataType& source);
Status restore_key(format::Value& value, const model::DataType& source);

// Returns the schema with as few substitutes as a table of this lake format needs.
Result<model::Schema> with_usable_key(const model::Schema& schema, model::LakeFormat format);

}  // namespace strom::ingest::database
