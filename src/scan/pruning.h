// What a filter rules out before any row is read: partitions, buckets and lake files. Every answer is
// conservative: no matching row is excluded. Pure; any thread.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "columnar/constraint.h"
#include "format/predicate.h"
#include "model/table_info.h"

namespace strom::scan {

bool partition_may_match(const model::TableInfo& table, const format::Predicate& filter,
                         std::string_view partition);

using columnar::column_ranges;

// Whether values that a reader sees as equal always have the same key bytes. That fails for -0.0, and for
// times that a key stores more or less precisely than an Arrow batch.
bool has_exact_keys(const model::DataType& type);

// The values that `columns` can have in a matching row, as rows of these columns. nullopt if the filter does
// not restrict each of them to a list, or if there are more than `limit` combinations. With
// `short_ranges`, a short range of integers or dates counts as a list.
std::optional<std::vector<format::RowValue>> candidate_keys(const model::TableInfo& table,
                                                            const format::Predicate& filter,
                                                            const std::vector<std::string>& columns,
                                                            size_t limit, bool short_ranges = false);

// The buckets that can hold a matching row, whichever client wrote it; nullopt means all.
std::optional<std::set<int32_t>> candidate_buckets(const model::TableInfo& table,
                                                   const format::Predicate& filter);

}  // namespace strom::scan
