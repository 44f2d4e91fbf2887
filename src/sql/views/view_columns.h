// The columns of a stored view in Strom's types, for listings that have no DuckDB to bind it. Pure; any
// thread.
#pragma once

#include <vector>

#include "model/schema.h"
#include "model/stored_view.h"

namespace strom::sql {

// A type that no table can have becomes the one that CREATE TABLE would choose for it, or else STRING.
std::vector<model::Column> columns_of_view(const model::StoredView& view);

}  // namespace strom::sql
