// Whether changing a column's type can have changed its values. ALTER TABLE logs no rows, and it rounds, pads
// and trims values even in strict mode, often between types that are the same in Strom. This notices such DDL
// even if it ran with sql_log_bin=0. Pure.
#pragma once

#include "ingest/mysql/catalog.h"

namespace strom::ingest::mysql {

// Returns a SourceTable::marker with those properties of the columns that their types in Strom do not show.
std::string shape_marker(const std::vector<CatalogColumn>& columns);
// Returns a doubt if the columns have changed since the marker in a way that can change values.
std::vector<Doubt> verify_shapes(const std::vector<CatalogColumn>& columns,
                                 const std::string& earlier_marker);

}  // namespace strom::ingest::mysql
