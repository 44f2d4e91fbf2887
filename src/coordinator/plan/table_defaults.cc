#include "coordinator/plan/table_defaults.h"

#include "coordinator/lake/rules.h"
#include "coordinator/validation.h"
#include "model/lake_ready.h"

namespace strom::coordinator {

namespace {

bool needs_lake_format(const Options& options, const model::TableDescriptor& table) {
  if (model::is_bucketed_by_primary_key(table)) return true;
  // Here the format decides only the bucket, so a table with one bucket can still choose any later.
  if (table.bucket_keys().empty() || table.distribution->bucket_count == 1) return false;
  return options.get(option::kLakeFormatForBucketKeys);
}

}  // namespace

void add_table_defaults(const State& state, const Settings& settings, const model::TableDescriptor& given,
                        model::TableDescriptor& table) {
  const auto altered = settings.options.altered(state.config.entries);
  const Options& options = altered.ok() ? *altered : settings.options;
  // Clients agree on the buckets only with a format, so a cluster without a lake records one too.
  if (model::chooses_key_layout(given) || !needs_lake_format(options, table)) return;
  model::TableDescriptor ready = table;
  ready.properties.set(model::kLakeFormatKey, lake_config(state, settings).default_format());
  // The default must not invalidate the table's other options, such as those of Iceberg.
  if (validate_table(ready, {.max_buckets = settings.max_bucket_num}).ok()) table = std::move(ready);
}

}  // namespace strom::coordinator
