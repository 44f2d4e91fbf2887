// Gives a table new and retyped columns. One thread. Written down in docs/formats/input-files.md.
#pragma once

#include "admin/session.h"

namespace strom::load {

// Fails with kInvalidTable, and says why, if the column cannot get this type. Other errors are those of
// requests.
Status check_retype(const model::TableInfo& table, const model::Column& column, const model::DataType& type,
                    admin::Session& session);

// `target` has the table's columns, with types that check_retype() has accepted, followed by new ones. Widens
// or replaces the columns that differ, and returns the changed table. No stored value is lost, whenever it
// stops.
Result<model::TableInfo> change_columns(model::TableInfo table, const model::Schema& target,
                                        admin::Session& session);

}  // namespace strom::load
