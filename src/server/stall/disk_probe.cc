#include "server/stall/disk_probe.h"

#include <utility>

namespace strom::server {

DiskProbe::DiskProbe(log::LogDirectory& directory, const StallTiming& timing, async::TaskScope& scope)
    : directory_(directory),
      timing_(timing),
      scope_(scope),
      worker_(directory.runtime().make_writer("strom-probe")) {}

// Buffered appends excuse a slow fsync, but not one that hangs. Writes soon wait for that one too: a log with
// two unsynced segments is throttled, and the flushes occupy the I/O pool.
void DiskProbe::sample_appends() {
  const async::Instant now = scope_.loop().now();
  const uint64_t rounds = directory_.completed_rounds();
  if (std::exchange(rounds_, rounds) != rounds) {
    has_synced_ = directory_.sync_before_ack();
    if (has_synced_ || !syncing_since_ || now - *syncing_since_ < timing_.tolerance()) {
      progress_.succeed(now);
    } else {
      progress_ = Finding(timing_);
      progress_.wait(*syncing_since_);
    }
  }
  if (directory_.pending_bytes() > 0) progress_.wait(now);
}

void DiskProbe::tick(bool locked, double recover_ratio) {
  const async::Instant now = scope_.loop().now();
  if (std::exchange(locked_, locked) != locked) space_ = Finding(timing_);
  if (locked) space_.wait(now);
  sample_appends();
  const bool writes = !std::exchange(has_synced_, false);
  if (writes) progress_.wait(now);
  if (!running_) scope_.spawn(run(writes, recover_ratio));
}

// The regular disk check is too rare to show that a successor has space now.
async::Task<void> DiskProbe::run(bool writes, double recover_ratio) {
  running_ = true;
  if (writes) syncing_since_ = scope_.loop().now();
  const auto [space, written] = co_await async::run_on(*worker_, scope_.loop(), [this, writes] {
    return std::pair(directory_.runtime().disk().space(directory_.path()),
                     writes ? write_and_sync() : Status());
  });
  running_ = false;
  syncing_since_.reset();
  error_ = written.ok() ? "" : written.error().message;
  if (writes && written.ok()) progress_.succeed(scope_.loop().now());
  if (locked_) co_return;
  if (space.ok() && static_cast<double>(space->total_bytes - space->free_bytes) <=
                        recover_ratio * static_cast<double>(space->total_bytes)) {
    space_.succeed(scope_.loop().now());
  } else {
    space_ = Finding(timing_);
  }
}

// The file stays open and keeps its size, so that the probe needs no free descriptor or block. It is reopened
// after a failure, because a failed fsync is final.
Status DiskProbe::write_and_sync() {
  std::unique_ptr<async::File> file = std::move(file_);
  if (file == nullptr) {
    file = STROM_TRY(directory_.runtime().disk().open(async::join_path(directory_.path(), ".strom_probe"),
                                                      async::OpenMode::kCreate));
  }
  STROM_TRY(file->write(0, as_bytes(std::string_view("\n"))));
  STROM_TRY(file->sync());
  file_ = std::move(file);
  return {};
}

proto::PbProbe DiskProbe::progress() {
  sample_appends();
  return progress_.report(scope_.loop().now(),
                          error_.empty() ? "no fsync completes in " + directory_.path() : error_);
}

proto::PbProbe DiskProbe::space() const {
  return space_.report(scope_.loop().now(),
                       directory_.path() + " is above server.data-disk.write-limit-ratio");
}

}  // namespace strom::server
