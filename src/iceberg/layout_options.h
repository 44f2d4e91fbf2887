// Turns the table options of model/lake_layout.h into a partition spec, a sort order and a format version.
// Pure; any thread.
#pragma once

#include "iceberg/layout.h"

namespace strom::iceberg {

// Returns the value that a table option had when it was last applied to the Iceberg table.
std::optional<std::string> applied_option(const Metadata& metadata, std::string_view key);

// Adds to `updates` what the options ask for. A layout that another engine chose stays until the option
// changes. kInvalidConfig or kInvalidTable with the remedy.
Status add_layout_updates(const Metadata& metadata, const model::TableDescriptor& previous,
                          const model::TableDescriptor& table, Updates& updates);

// Returns the table's default sort order if Strom can follow it, and else the one that it has chosen, or that
// of `key`, which may be empty.
RowOrder row_order(const Metadata& metadata, const std::vector<Field>& key);

// Whether the table has ever had a spec or a sort order that takes a bucket's rows out of offset order.
bool reorders_rows(const Metadata& metadata);

}  // namespace strom::iceberg
