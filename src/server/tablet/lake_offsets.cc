#include "server/tablet/lake_offsets.h"

#include "base/logging.h"
#include "coordinator/lake/snapshot_reader.h"
#include "model/node_paths.h"
#include "server/tablet/historical_buckets.h"

namespace strom::server {

using async::Task;
using coordinator::LakeRegistration;

namespace {

constexpr async::Duration kLakeOffsetsInterval = std::chrono::seconds(2);
constexpr int64_t kRoundsPerLakeReload = 30;

using LakeTablePaths = std::map<model::TableId, model::TablePath>;

// Offsets files never change, so a registration is current for as long as its node is.
struct LoadedRegistration {
  metastore::Node node;
  LakeRegistration registration;
};
using LoadedRegistrationRef = std::shared_ptr<const LoadedRegistration>;

Task<Result<LoadedRegistrationRef>> read_readable_registration(Home& home, fs::FileSystem& remote,
                                                               model::TablePath path, model::TableId table,
                                                               LoadedRegistrationRef last) {
  metastore::Node node = STROM_CO_TRY(co_await home.metastore.get(model::node_paths::lake_table(table)))
                             .value_or(metastore::Node());
  if (last == nullptr || last->node.version != node.version || last->node.data != node.data) {
    const coordinator::LakeOffsetsFiles files(home.loop, remote, path, table);
    LakeRegistration read =
        STROM_CO_TRY(co_await files.read_registration(home.metastore, {.readable = true}));
    last = std::make_shared<const LoadedRegistration>(LoadedRegistration{std::move(node), std::move(read)});
  }
  home.lake_registrations.note_read(table, last->registration.node);
  co_return last;
}

bool apply_lake_registration(TabletShard& shard, model::TableId table, const LakeRegistration& read,
                             model::Timestamp since) {
  for (const auto& replica : shard.replicas.index().of(table)) {
    shard.replicas.hold_writes(*replica, read.node.holds_writes);
    if (!read.offsets.ok()) continue;
    const auto offset = read.offsets->find(replica->bucket());
    replica->lake().set_end(offset == read.offsets->end() ? model::Offset(0) : offset->second, since);
  }
  return true;
}

// Returns the tables whose offsets are to be loaded.
Task<LakeTablePaths> refresh_lake_lags(TabletShard& shard, model::Timestamp now, bool reload) {
  LakeTablePaths tables;
  if (shard.historical != nullptr) shard.historical->release();
  std::vector<std::shared_ptr<replica::Replica>> leaders;
  for (const auto& replica : shard.replicas.index().of(replica::ReplicaKind::kLake)) {
    if (reload || !replica->lake().end() || replica->lake().holds_writes())
      tables.try_emplace(replica->bucket().table, replica->table().path);
    if (replica->is_leader()) leaders.push_back(replica);
  }
  for (const auto& replica : leaders) {
    if (replica->is_leader())
      (void)co_await replica->lake().lag(now);  // readers of the log report its errors
  }
  co_return tables;
}

struct LakeLagOrTable {
  std::optional<replica::LakeLag> lag;
  model::TablePath path;
};

Task<Result<LakeLagOrTable>> read_lake_lag(TabletShard& shard, model::TableBucket bucket,
                                           model::Timestamp now) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(co_await replica->catch_up());
  const std::optional<replica::LakeLag> lag = STROM_CO_TRY(co_await replica->lake().lag(now));
  if (replica->table().options.lake_enabled) co_return LakeLagOrTable{lag, replica->table().path};
  co_return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} is not a lake table; set {}=true",
                       replica->table().path, model::kLakeEnabledKey);
}

// `last` is the result of an earlier call, or null.
Task<Result<LoadedRegistrationRef>> reload_lake_offsets(const Services& services, model::TablePath path,
                                                        model::TableId table, LoadedRegistrationRef last) {
  const LoadedRegistrationRef loaded =
      STROM_CO_TRY(co_await services.home([path, table, last, remote = services.facts().remote](Home& home) {
        return read_readable_registration(home, *remote, path, table, last);
      }));
  const LakeRegistration& read = loaded->registration;
  const model::Timestamp since = std::min(read.node.commit_time.value_or(services.now()), services.now());
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
    co_await services.tablet(
        shard,
        [table, loaded, since](TabletShard& tablet) {
          return apply_lake_registration(tablet, table, loaded->registration, since);
        },
        false);
  }
  if (!read.offsets.ok()) co_return read.offsets.error();
  co_return loaded;
}

}  // namespace

Task<Status> load_lake_offsets(const Services& services, model::TablePath path, model::TableId table) {
  STROM_CO_TRY(co_await reload_lake_offsets(services, std::move(path), table, nullptr));
  co_return Status();
}

Task<Result<replica::LakeLag>> lake_lag_of(const Services& services, model::TableBucket bucket) {
  const auto read = [bucket, now = services.now()](TabletShard& shard) {
    return read_lake_lag(shard, bucket, now);
  };
  auto found = STROM_CO_TRY(co_await services.tablet(services.owner(bucket), read, Services::stopping));
  if (found.lag) co_return *found.lag;
  STROM_CO_TRY(co_await load_lake_offsets(services, found.path, bucket.table));
  found = STROM_CO_TRY(co_await services.tablet(services.owner(bucket), read, Services::stopping));
  if (found.lag) co_return *found.lag;
  co_return make_error(ErrorCode::kLeaderNotAvailable, "bucket {} was reopened; retry", bucket);
}

Task<void> follow_lake_offsets(const Services& services, async::TaskScope& scope) {
  std::map<model::TableId, std::string> errors;
  std::map<model::TableId, LoadedRegistrationRef> known;
  for (int64_t round = 1; !scope.stopping(); ++round) {
    LakeTablePaths tables;
    for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
      tables.merge(co_await services.tablet(
          shard,
          [now = services.now(), reload = round % kRoundsPerLakeReload == 0](TabletShard& tablet) {
            return refresh_lake_lags(tablet, now, reload);
          },
          LakeTablePaths()));
    }
    if (round % kRoundsPerLakeReload == 0)
      std::erase_if(known, [&](const auto& entry) { return !tables.contains(entry.first); });
    auto logged = std::exchange(errors, {});
    for (const auto& [table, path] : tables) {
      if (scope.stopping()) co_return;
      const auto loaded = co_await reload_lake_offsets(services, path, table, known[table]);
      known[table] = loaded.ok() ? *loaded : nullptr;
      if (loaded.ok()) continue;
      errors[table] = loaded.error().message;
      if (logged[table] == errors[table]) continue;
      log_warn("server", "failed to load lake offsets, retaining the log table={} reason={}", path,
               loaded.error().message);
    }
    co_await async::sleep_for(scope.loop(), kLakeOffsetsInterval, &scope.stop_source());
  }
}

}  // namespace strom::server
