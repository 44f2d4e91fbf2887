// Makes `__bucket`, `__offset` and `__timestamp` behave as hidden columns, which a table function of DuckDB's
// C API cannot declare: a table gets those that the query names, and the stars of its block exclude them.
// Pure; any thread.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string_view>

#include "sql/rewrite/outline.h"
#include "sql/rewrite/rewrite.h"
#include "sql/rewrite/text_edits.h"

namespace strom::sql {

// Returns null for a table that is not the cluster's.
using TableLookup = std::function<Result<const ClusterTable*>(const NamedTable&)>;

struct MetadataUse {
  std::map<const NamedTable*, std::set<std::string_view>> columns;
  bool owner_matters = false;
};

Result<MetadataUse> find_metadata_use(const SqlOutline& outline, const TableLookup& lookup,
                                      MetadataOwner owner);
// kQueryInvalid where the columns cannot be hidden.
Status hide_metadata(const SqlOutline& outline, const MetadataUse& use, TextEdits& edits);

}  // namespace strom::sql
