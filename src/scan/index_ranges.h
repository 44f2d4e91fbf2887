// What an ordered index can do for a filter: which of its entries the filter needs, and whether they are few.
// Calls that take a Source block; any thread except the connection's loop.
#pragma once

#include "client/index_lookuper.h"
#include "scan/index_scan.h"
#include "scan/top_bound.h"

namespace strom::scan {

// The values that a matching row can have in the column at this position.
client::IndexRange range_on(const format::Predicate& filter, size_t column);

// Whether the index is complete, and no bucket has more than `limit` entries for the match. Without
// `buckets`, it asks all.
Result<bool> has_few_entries(const Source& source, const model::TableInfo& table, const IndexMatch& match,
                             const std::vector<tier::SourceBucket>* buckets, size_t limit);

// Returns nothing unless an ordered index has enough rows in that order that pass the request's filter.
Result<std::optional<TopBound>> find_indexed_top_bound(const ScanParts& parts, const TopRows& top);

}  // namespace strom::scan
