#include "server/storage/disk_watch.h"

#include <algorithm>

#include "base/logging.h"

namespace strom::server {

using async::Task;

DiskWatch::DiskWatch(const Services& services, const log::DataDirectories& directories,
                     const Options& options, const MetricRegistry& metrics)
    : services_(services),
      options_(options),
      metrics_(
          metrics.scope("fluss_tabletserver", {{"server_id", fmt::format("{}", services.facts().server)}})),
      due_(services.loop()) {
  const auto metrics_of = [&](const std::string& path) {
    return DirectoryMetrics(
        metrics.scope("fluss_tabletserver",
                      {{"server_id", fmt::format("{}", services.facts().server)}, {"directory", path}}));
  };
  for (const auto& directory : directories.all())
    directories_.push_back({directory.get(), metrics_of(directory->path())});
  for (const log::DataDirectories::Missing& missing : directories.missing()) {
    missing_.push_back(metrics_of(missing.path));
    missing_.back().offline.set(1);
  }
}

Task<void> DiskWatch::run(async::TaskScope& scope) {
  relief_.emplace(services_, scope, metrics_.evicted, [this] { look(); });
  dropped_relief_.emplace(services_, scope);
  // Every shard asks by itself when it has taken much since the last look.
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [this](TabletShard& tablet) {
          for (const Watched& one : directories_)
            tablet.disks[one.directory].renew_by([this] { services_.loop().post([this] { look(); }); });
          return true;
        },
        false);
  }
  async::WaitResult woken = async::WaitResult::kReady;
  while (woken != async::WaitResult::kStopped) {
    co_await look_at_all();
    async::Duration pause = options_.get(option::kDiskCheckInterval);
    if (std::ranges::any_of(directories_, [](const Watched& one) { return one.pressure.is_near; }))
      pause = std::min<async::Duration>(pause, std::chrono::seconds(1));
    woken = co_await due_.wait(scope.deadline_after(pause));
  }
}

Task<void> DiskWatch::look_at_all() {
  double most_used = 0;
  bool any_locked = false;
  for (Watched& one : directories_) {
    co_await look_at(one);
    most_used = std::max(most_used, one.guard.used());
    any_locked = any_locked || one.guard.locked();
  }
  metrics_.used.set(most_used);
  metrics_.locked.set(any_locked ? 1 : 0);
}

Task<void> DiskWatch::look_at(Watched& watched) {
  async::Disk& disk = services_.runtime().disk();
  const std::string& path = watched.directory->path();
  const auto space = co_await async::run_on(services_.runtime().pool(), services_.loop(),
                                            [&disk, path] { return disk.space(path); });
  const bool offline = watched.directory->offline().has_value();
  watched.metrics.offline.set(offline ? 1 : 0);
  if (!space.ok() && !offline) {
    log_warn("server", "failed to check disk usage reason={}", space.error().message);
    co_return;
  }
  DiskGuard& guard = watched.guard;
  const DiskGuard::Limits limits{options_.get(option::kDiskWriteLimitRatio),
                                 options_.get(option::kDiskWriteRecoverRatio)};
  const bool changed = space.ok() && guard.update(*space, limits);
  watched.pressure = offline ? DiskPressure() : DiskPressure::of(*space, limits, guard.locked());
  relief_->update(*watched.directory, watched.pressure);
  dropped_relief_->update(*watched.directory, watched.pressure);
  watched.metrics.used.set(guard.used());
  if (changed)
    log_warn("server", "disk write lock changed usage={:.3f} writes_rejected={} data={}", guard.used(),
             guard.locked(), path);
  // What is offline takes no writes anyway, and says why.
  const bool locked = guard.locked() && !offline;
  const uint64_t allowance = offline ? UINT64_MAX : guard.room() / services_.tablet_shards() + 1;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [directory = watched.directory, locked, allowance](TabletShard& tablet) {
          tablet.disks[directory].renew(locked, allowance);
          return true;
        },
        false);
  }
}

}  // namespace strom::server
