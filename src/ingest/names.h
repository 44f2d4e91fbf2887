// Which tables a pipeline selects, and what their targets are called. Pure. Usage: docs/reference/ingest.md.
#pragma once

#include <string>
#include <string_view>

#include "ingest/source.h"

namespace strom::ingest {

// A pattern is SCHEMA.TABLE, or TABLE in any schema. `*` matches any text, and case matters.
bool matches_pattern(std::string_view pattern, const SourceName& name);
bool selects_table(const model::Pipeline& pipeline, const SourceName& name);
// Whether --tables names the table without a wildcard.
bool selects_exactly(const model::Pipeline& pipeline, const SourceName& name);

// Returns a valid table name that is none of `taken`. Characters that a name cannot have become `_`. If that
// name is taken, too long or without letters and digits, it gets a hash of `wanted` as a suffix.
std::string target_name(std::string_view wanted, const std::vector<model::PipelineTable>& taken);
// Returns the target that `known` gives this table, or else a new one: TABLE in the schema `public` or in the
// database of a MySQL URL, and otherwise SCHEMA_TABLE.
std::string target_name(const SourceName& name, const model::SourceUrl& url,
                        const std::vector<model::PipelineTable>& known);

// A column that has been replaced stays in its table as NAME__old, NAME__old2 and so on.
inline constexpr std::string_view kAsideSuffix = "__old";
// Returns NAME for such a name, and any other unchanged.
std::string name_before_aside(const std::string& name);

}  // namespace strom::ingest
