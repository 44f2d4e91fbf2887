// Whether changing a column's type can have changed its values. ALTER TABLE logs no rows, and it rounds, pads
// and trims values even in strict mode, often between types that are the same in Strom. Pure.
#pragma once

#include "ingest/mysql/catalog.h"
#include "ingest/mysql/sql_tokens.h"

namespace strom::ingest::mysql {

// The letters are stored in checkpoints.
enum class TypeFamily : char {
  kExact = 'n',
  kFloat = 'f',
  kDouble = 'd',
  kChar = 'c',
  kText = 't',
  kBinary = 'B',
  kBlob = 'b',
  kEnum = 'e',
  kSet = 's',
  kTime = 'm',
  kDateTime = 'D',
  kTimestamp = 'T',
  kOther = 'o',
};

// In strict mode, a conversion between two types of one shape neither rounds nor pads.
struct TypeShape {
  TypeFamily family = TypeFamily::kOther;
  uint32_t detail = 0;  // the digits after the point, the length of kBinary, or a hash of kOther's name

  friend bool operator==(const TypeShape&, const TypeShape&) = default;
};

// `type` is at the type in a column's definition.
TypeShape shape_of(SqlCursor type, const Dialect& dialect);
TypeShape shape_of(const CatalogColumn& column);

// Returns a SourceTable::marker with those properties of the columns that their types in Strom do not show.
std::string shape_marker(const std::vector<CatalogColumn>& columns);
// Returns kTableBroken if the columns have changed since the marker in a way that can change values.
Status verify_shapes(const std::vector<CatalogColumn>& columns, const std::string& earlier_marker);

}  // namespace strom::ingest::mysql
