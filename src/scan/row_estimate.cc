#include "scan/row_estimate.h"

#include <algorithm>
#include <numeric>
#include <set>

#include "client/lake.h"
#include "client/retry.h"
#include "scan/lake_access.h"
#include "scan/lake_pool.h"
#include "tier/table_reader.h"

namespace strom::scan {

namespace {

// The servers are asked about this many partitions, which stand for the others.
constexpr size_t kSampledPartitions = 4;

struct TieredRows {
  int64_t rows = 0;
  model::LakeOffsets offsets = {};
};

struct PartitionSample {
  std::set<std::string> names;  // "" for an unpartitioned table
  size_t partitions = 1;

  int64_t scaled(int64_t rows) const {
    return names.empty() ? 0 : rows * static_cast<int64_t>(partitions) / std::ssize(names);
  }
};

// Empty without a snapshot that holds the table's rows and records their number.
Result<TieredRows> tiered_rows(const Source& source, const model::TableInfo& table) {
  if (!source.use_lake || !table.options.lake_enabled) return TieredRows();
  client::LakeClient lake(source.connection);
  model::LakeRecord record = STROM_TRY(
      source.ask([&](client::Admin&, async::Deadline until) { return lake.readable_record(table, until); }));
  if (record.node.latest() == nullptr || !record.offsets_error.empty()) return TieredRows();
  STROM_TRY(check_lake_access(source, table.path));
  const LentLake sighted = STROM_TRY(LakePool::lend(source, table, record));
  if (sighted.table == nullptr || !model::is_sound(model::judge_lineage(record, record, sighted.seen)))
    return TieredRows();
  const std::optional<int64_t> rows = sighted.table->row_count();
  return rows ? TieredRows{*rows, std::move(record.offsets)} : TieredRows();
}

Result<PartitionSample> sample_partitions(const Source& source, const model::TableInfo& table) {
  if (!table.is_partitioned()) return PartitionSample{{""}};
  const auto all = STROM_TRY(source.ask(&client::Admin::list_partitions, table.path, model::PartitionSpec()));
  PartitionSample sample{.partitions = all.size()};
  const size_t count = std::min(all.size(), kSampledPartitions);
  for (size_t i = 0; i < count; ++i)
    sample.names.insert(all[(2 * i + 1) * all.size() / (2 * count)].partition.name());
  return sample;
}

// The keys in the KV stores. A changelog may have any number of records for each.
Result<int64_t> stored_keys(const Source& source, const model::TableInfo& table,
                            const PartitionSample& sample) {
  int64_t keys = 0;
  for (const std::string& name : sample.names) {
    const model::PhysicalTablePath path{table.path,
                                        table.is_partitioned() ? std::optional(name) : std::nullopt};
    const auto counts = STROM_TRY(source.ask(&client::Admin::row_counts, path));
    keys = std::accumulate(counts.begin(), counts.end(), keys);
  }
  return sample.scaled(keys);
}

}  // namespace

std::optional<int64_t> estimate_table_rows(const Source& patient, const model::TableInfo& table) {
  // The scan itself waits for an unavailable bucket, and says so.
  constexpr Millis kEstimateTimeout{3'000};
  Source source = patient;
  source.timeout = std::min(source.timeout, kEstimateTimeout);
  const auto read_lake = [&] {
    Result<TieredRows> found = tiered_rows(source, table);
    return found.ok() ? *std::move(found) : TieredRows();
  };
  auto sample = sample_partitions(source, table);
  if (sample.ok() && table.has_primary_key()) {
    const auto keys = stored_keys(source, table, *sample);
    if (keys.ok()) {
      const bool lake_may_have_more =
          !hides_expired_rows(table) && (table.is_partitioned() || table.options.kv_ttl.has_value());
      return lake_may_have_more ? std::max(*keys, read_lake().rows) : *keys;
    }
    if (client::may_pass(keys.code())) sample = keys.error();  // The offsets would wait as long.
  }
  const tier::TableReader reader(source.connection, table, table.schema.columns(), source.timeout);
  const auto buckets =
      sample.ok() ? reader.buckets([&](const std::string& name) { return sample->names.contains(name); })
                  : sample.error();
  const auto is_whole = [](const tier::SourceBucket& bucket) { return bucket.start.value == 0; };
  const bool logs_suffice = buckets.ok() && !table.is_partitioned() && !table.has_primary_key() &&
                            std::ranges::all_of(*buckets, is_whole);
  const TieredRows tiered = logs_suffice ? TieredRows() : read_lake();
  if (!buckets.ok()) return tiered.offsets.empty() ? std::nullopt : std::optional(tiered.rows);
  int64_t untiered = 0;
  for (const tier::SourceBucket& bucket : *buckets) {
    // A KV store keeps the rows of expired changelog records.
    model::Offset from = table.has_primary_key() ? model::Offset(0) : bucket.start;
    if (const auto end = tiered.offsets.find(bucket.id); end != tiered.offsets.end()) from = end->second;
    untiered += std::max<int64_t>(bucket.end - from, 0);
  }
  return tiered.rows + sample->scaled(untiered);
}

}  // namespace strom::scan
