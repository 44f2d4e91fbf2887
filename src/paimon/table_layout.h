// The Paimon schema of a server's table, in the layout of Fluss 0.9.1. Format: docs/formats/paimon.md. Pure;
// any thread. Upstream counterpart: lake/paimon/utils/PaimonConversions.
#pragma once

#include "model/table_descriptor.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

bool is_system_column(std::string_view name);

// With the system columns. kInvalidTable or kInvalidConfig if Paimon cannot hold the table.
Result<TableSchema> schema_for(const model::TableDescriptor& descriptor);

// Appends the nullable columns that `schema` lacks, and moves the system columns to the end.
void add_missing_columns(TableSchema& schema, const model::TableDescriptor& descriptor);

enum class ExtraColumns : uint8_t { kRefuse, kNullable, kAllow };
// Compares columns, keys and buckets. System columns are optional. kInvalidTable names the first difference.
Status check_layout(const TableSchema& schema, const model::TableDescriptor& descriptor, ExtraColumns extra);

// The first option that determines how existing files are read and differs between the two.
std::optional<std::string> changed_immutable_option(const TableSchema& a, const TableSchema& b);

}  // namespace strom::paimon
