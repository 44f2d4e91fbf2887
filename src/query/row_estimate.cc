#include "query/row_estimate.h"

#include <algorithm>

#include "client/lake.h"
#include "query/lake_access.h"
#include "tier/sighting.h"
#include "tier/table_reader.h"
#include "tier/warehouse.h"

namespace strom::query {

namespace {

// A snapshot of more buckets is the estimate by itself, since a query may need only a few of their offsets.
constexpr size_t kMaxBucketsWithEstimatedTail = 256;

struct TieredRows {
  int64_t rows = 0;
  model::LakeOffsets offsets = {};
};

// Empty without a snapshot that holds the table's rows and records their number.
Result<TieredRows> tiered_rows(const Source& source, const model::TableInfo& table) {
  if (!source.use_lake || !table.options.lake_enabled) return TieredRows();
  client::LakeClient lake(source.connection);
  model::LakeRecord record = STROM_TRY(
      source.ask([&](client::Admin&, async::Deadline until) { return lake.readable_record(table, until); }));
  if (record.node.latest() == nullptr || !record.offsets_error.empty()) return TieredRows();
  STROM_TRY(check_lake_access(source, table.path));
  const tier::Warehouse warehouse = STROM_TRY(tier::open_warehouse(source.runtime, table, source.options));
  const tier::SightedTable sighted = STROM_TRY(tier::sight_table(*warehouse.catalog, table, false));
  if (sighted.lake == nullptr || !model::is_sound(model::judge_lineage(record, record, sighted.seen)))
    return TieredRows();
  const std::optional<int64_t> rows = sighted.lake->row_count();
  return rows ? TieredRows{*rows, std::move(record.offsets)} : TieredRows();
}

}  // namespace

std::optional<int64_t> estimate_table_rows(const Source& source, const model::TableInfo& table) {
  Result<TieredRows> found = tiered_rows(source, table);
  const TieredRows tiered = found.ok() ? *std::move(found) : TieredRows();
  if (tiered.offsets.size() > kMaxBucketsWithEstimatedTail) return tiered.rows;
  const tier::TableReader reader(source.connection, table, table.schema.columns(), source.timeout);
  const auto buckets = reader.buckets();
  if (!buckets.ok()) return tiered.offsets.empty() ? std::nullopt : std::optional(tiered.rows);
  int64_t rows = tiered.rows;
  for (const tier::SourceBucket& bucket : *buckets) {
    // A KV store keeps the rows of expired changelog records.
    model::Offset from = table.has_primary_key() ? model::Offset(0) : bucket.start;
    if (const auto end = tiered.offsets.find(bucket.id); end != tiered.offsets.end()) from = end->second;
    rows += std::max<int64_t>(bucket.end - from, 0);
  }
  return rows;
}

}  // namespace strom::query
