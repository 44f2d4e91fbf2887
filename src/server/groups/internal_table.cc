#include "server/groups/internal_table.h"

#include "base/logging.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

// Clients that start together share one request to the coordinator, and its outcome.
constexpr async::Duration kTableCreationInterval = std::chrono::milliseconds(250);
constexpr async::Duration kTableCreationTimeout = std::chrono::seconds(10);

}  // namespace

Result<const MetadataCache::Table*> InternalTable::find() const {
  if (!services_.tablet().has_roles)
    return make_error(ErrorCode::kLeaderNotAvailable, "this server has not received its metadata yet; retry");
  return services_.metadata().find(spec_.path);
}

Result<const MetadataCache::Table*> InternalTable::get() const {
  const MetadataCache::Table* table = STROM_TRY(find());
  if (table != nullptr) return table;
  return make_error(ErrorCode::kLeaderNotAvailable, "the table {} is not ready; retry", spec_.path);
}

Task<Result<bool>> InternalTable::exists() const {
  if (STROM_CO_TRY(find()) != nullptr) co_return true;
  co_return co_await services_.home(
      [path = &spec_.path](Home& home) { return table_exists(home.metastore, *path); });
}

Result<CoordinatorLocation> InternalTable::locate(model::BucketId bucket) const {
  const MetadataCache::Table* table = STROM_TRY(get());
  const auto found = table->buckets.find(bucket);
  if (found == table->buckets.end() || !found->second.leader) {
    return make_error(ErrorCode::kLeaderNotAvailable,
                      "bucket {} of {} has no leader, so its {} have no coordinator; retry", bucket,
                      spec_.path, spec_.logger);
  }
  return CoordinatorLocation{{table->info->table_id, std::nullopt, bucket}, *found->second.leader};
}

std::vector<model::TableBucket> InternalTable::led_buckets() const {
  std::vector<model::TableBucket> led;
  const MetadataCache::Table* table = services_.metadata().find(spec_.path);
  if (table == nullptr) return led;
  for (const auto& [id, bucket] : table->buckets) {
    if (bucket.leader == services_.facts().server) led.push_back({table->info->table_id, std::nullopt, id});
  }
  return led;
}

Task<Status> InternalTable::ensure(async::Deadline deadline) {
  if (STROM_CO_TRY(find()) != nullptr) co_return Status();
  const auto turn = co_await creation_.next();
  async::EventLoop& loop = services_.loop();
  if (STROM_CO_TRY(find()) != nullptr) co_return Status();
  if (loop.now() < next_creation_) co_return last_creation_;
  const Status created = co_await spec_.create(deadline.earlier(loop.now() + kTableCreationTimeout));
  next_creation_ = loop.now() + kTableCreationInterval;
  last_creation_ = Status();
  if (created.ok()) co_return Status();
  last_creation_ =
      in_context(created.error(), "failed to create the table {} for {}", spec_.path, spec_.contents);
  if (creation_log_.open(loop.now().ns)) {
    log_warn(spec_.logger, "failed to create the table of {} reason={}", spec_.contents,
             created.error().message);
  }
  co_return last_creation_;
}

}  // namespace strom::server
