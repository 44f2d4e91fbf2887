#include "scan/lake_pool.h"

#include <algorithm>

#include "async/resource_limits.h"
#include "model/store_settings.h"
#include "tier/sighting.h"

namespace strom::scan {

namespace {

constexpr size_t kMaxIdleTables = 16;
constexpr size_t kMaxIdleTableBytes = size_t{64} << 20;

}  // namespace

Result<std::shared_ptr<LakePool::OpenWarehouse>> LakePool::warehouse_of(const Source& source,
                                                                        const model::TableInfo& table,
                                                                        bool even_if_disabled) {
  const model::LakeFormat format = table.options.lake_format.value_or(model::LakeFormat::kPaimon);
  model::Properties options = model::with_reported_catalog(table.properties, format, source.options);
  // Otherwise the options do not say where the warehouse is, so it is not shared.
  const bool is_reported =
      table.options.lake_enabled && !model::with_reported_catalog(table.properties, format, {}).empty();
  const std::scoped_lock lock(mutex_);
  std::erase_if(warehouses_, [](const auto& known) { return known.expired(); });
  for (const auto& known : warehouses_) {
    auto open = known.lock();
    if (is_reported && open != nullptr && open->format == format && open->options == options &&
        open->warehouse.only_table.value_or(table.table_id) == table.table_id)
      return open;
  }
  const auto open_new = [&] {
    if (!even_if_disabled && !is_reported) return tier::open_warehouse(source.runtime, table, source.options);
    if (source.delegated)
      return tier::open_warehouse(source.runtime, source.connection, table, source.options);
    return tier::open_warehouse_as_user(source.runtime, source.connection, table, source.options);
  };
  tier::Warehouse warehouse = STROM_TRY(open_new());
  auto opened =
      std::make_shared<OpenWarehouse>(OpenWarehouse{format, std::move(options), std::move(warehouse)});
  if (is_reported) warehouses_.push_back(opened);
  return opened;
}

Result<std::unique_ptr<LakePool::OpenTable>> LakePool::take(std::shared_ptr<OpenWarehouse> warehouse,
                                                            const model::TableInfo& table,
                                                            const model::LakeRecord& record) {
  const std::string scope = warehouse->warehouse.scope_of(record.owner);
  auto wanted = std::make_unique<OpenTable>(OpenTable{
      std::move(warehouse), fmt::format("{} {} {}", scope, table.path, table.schema_id), table.descriptor()});
  {
    const std::scoped_lock lock(mutex_);
    const auto found = std::ranges::find_if(idle_, [&](const std::unique_ptr<OpenTable>& idle) {
      return idle->warehouse == wanted->warehouse && idle->identity == wanted->identity &&
             idle->descriptor == wanted->descriptor;
    });
    if (found != idle_.end()) {
      wanted = std::move(*found);
      idle_.erase(found);
      return wanted;
    }
  }
  const auto with_cache = [&](lake::Store& plain) -> lake::Store& {
    wanted->store = std::make_unique<lake::CachingStore>(plain, cache_, scope);
    return *wanted->store;
  };
  wanted->table = STROM_TRY(wanted->warehouse->warehouse.catalog->open_for_queries(table, with_cache));
  wanted->table->set_row_scope({&rows_, scope});
  return wanted;
}

void LakePool::put_back(std::unique_ptr<OpenTable> table) {
  if (table->store != nullptr) table->store->end_statement();
  table->bytes = table->table->cached_bytes();
  std::list<std::unique_ptr<OpenTable>> closed;  // They are closed after the lock is released.
  const std::scoped_lock lock(mutex_);
  idle_.push_front(std::move(table));
  auto end = idle_.begin();
  for (size_t count = 0, bytes = 0; end != idle_.end() && count < kMaxIdleTables; ++end, ++count) {
    bytes += (*end)->bytes;
    if (bytes > kMaxIdleTableBytes) break;
  }
  closed.splice(closed.end(), idle_, end, idle_.end());
}

Result<LentLake> LakePool::lend(const Source& source, const model::TableInfo& table,
                                const model::LakeRecord& record, bool even_if_disabled) {
  std::shared_ptr<LakePool> pool = source.lakes;
  if (pool == nullptr) {
    pool = std::make_shared<LakePool>(
        lake::ReadCacheOptions{.readers = async::read_resource_limits().cpu_cores, .row_bytes = 0},
        source.runtime.clock());
  }
  auto open = pool->take(STROM_TRY(pool->warehouse_of(source, table, even_if_disabled)), table, record);
  const auto refreshed = open.ok() ? (*open)->table->refresh() : open.error();
  if (refreshed.code() == ErrorCode::kTableNotExist)
    return LentLake{.seen = tier::missing_table_sighting(table)};
  if (!refreshed.ok()) return refreshed.error();
  const std::shared_ptr<OpenTable> lent(
      open->release(), [pool](OpenTable* returned) { pool->put_back(std::unique_ptr<OpenTable>(returned)); });
  return LentLake{{lent, lent->table.get()}, lent->store.get(), tier::sighting_of(*lent->table)};
}

}  // namespace strom::scan
