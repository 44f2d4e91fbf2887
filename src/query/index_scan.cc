#include "query/index_scan.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "client/index_lookuper.h"
#include "client/index_status.h"
#include "model/names.h"
#include "query/pruning.h"

namespace strom::query {

namespace {

// Every bucket seeks every value.
constexpr size_t kMaxIndexSeeks = 262'144;
constexpr size_t kMinIndexValues = 64;

size_t matched_columns(const IndexMatch& match) { return match.values.front().fields.size(); }

std::string index_lookup_text(const model::TableInfo& table, const IndexMatch& match) {
  std::vector<std::string> columns = match.index.column_names();
  columns.resize(matched_columns(match));
  return fmt::format("INDEX LOOKUP in {} using {} ({}), {} {}", table.path, match.index.name,
                     fmt::join(columns, ", "), match.values.size(),
                     match.values.size() == 1 ? "value" : "values");
}

}  // namespace

std::vector<IndexMatch> matching_indexes(const model::TableInfo& table, const format::Predicate& filter) {
  const size_t limit = std::clamp(kMaxIndexSeeks / static_cast<size_t>(table.bucket_count), kMinIndexValues,
                                  client::kMaxIndexLookupValues);
  const auto is_partition_key = [&](const std::string& name) {
    return model::contains(table.partition_keys, name);
  };
  std::vector<IndexMatch> matches;
  for (const model::TableIndex& index : model::table_indexes(table)) {
    // Partition keys alone select every row of a partition.
    for (auto columns = index.column_names(); !std::ranges::all_of(columns, is_partition_key);
         columns.pop_back()) {
      auto values = candidate_keys(table, filter, columns, limit);
      if (!values || values->empty()) continue;
      matches.push_back({index, *std::move(values)});
      break;
    }
  }
  std::ranges::sort(matches, [](const IndexMatch& a, const IndexMatch& b) {
    if (matched_columns(a) != matched_columns(b)) return matched_columns(a) > matched_columns(b);
    return a.index.name < b.index.name;
  });
  return matches;
}

Result<IndexChoice> choose_index(const Source& source, const model::TableInfo& table,
                                 std::vector<IndexMatch> matches,
                                 const std::vector<tier::SourceBucket>& buckets) {
  std::set<model::PhysicalTablePath> paths;
  for (const tier::SourceBucket& bucket : buckets) paths.insert({table.path, bucket.partition});
  const std::vector<client::IndexStatus> statuses =
      STROM_TRY(source.ask([&](client::Admin&, async::Deadline until) {
        return client::index_status(source.connection, table,
                                    std::vector<model::PhysicalTablePath>(paths.begin(), paths.end()), until);
      }));
  const auto status_of = [&](const IndexMatch& match) -> const client::IndexStatus& {
    return *std::ranges::find_if(
        statuses, [&](const client::IndexStatus& status) { return status.index.name == match.index.name; });
  };
  for (IndexMatch& match : matches) {
    if (!status_of(match).is_complete()) continue;
    std::string explanation = index_lookup_text(table, match);
    return IndexChoice{std::move(match), std::move(explanation)};
  }
  const client::IndexStatus& best = status_of(matches.front());
  return IndexChoice{std::nullopt,
                     fmt::format("SCAN of {}: index {} is complete in {} of {} buckets", table.path,
                                 best.index.name, best.complete_buckets, best.buckets)};
}

Result<IndexPages> read_by_index(const Source& source, const model::TableInfo& table,
                                 const std::vector<model::Column>& columns, const IndexMatch& match,
                                 const std::vector<tier::SourceBucket>& buckets) {
  std::vector<client::IndexBucket> chosen;
  chosen.reserve(buckets.size());
  for (const tier::SourceBucket& bucket : buckets)
    chosen.push_back({{table.path, bucket.partition}, bucket.id});
  const auto lookuper = std::make_shared<client::IndexLookuper>(
      source.connection, table, match.index, client::IndexLookupOptions{.columns = columns});
  const auto lookup =
      std::make_shared<client::IndexLookup>(STROM_TRY(lookuper->begin(match.values, std::move(chosen))));
  return IndexPages([&source, lookuper, lookup](FoundRows& found) -> Result<std::optional<size_t>> {
    if (lookup->done()) return std::optional<size_t>();
    std::vector<format::RowValue> rows = STROM_TRY(
        source.ask([&](client::Admin&, async::Deadline until) { return lookuper->next(*lookup, until); }));
    return std::optional(
        STROM_TRY(add_found_rows(found, lookuper->columns(), std::move(rows), lookup->origins())));
  });
}

}  // namespace strom::query
