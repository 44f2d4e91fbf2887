// WalRecovery: gives the new leader of a diskless bucket a local log with every acknowledged row (INV-15).
//     keep the committed part of the cache, or start at the remote log's end -> replay each span
// One object per attempt. Lives on: the bucket's shard. Rationale: docs/decisions/0075-diskless-tables.md.
#pragma once

#include "log/data_directories.h"
#include "log/log.h"
#include "remote/log_store.h"
#include "replica/leadership.h"
#include "replica/wal_port.h"

namespace strom::replica {

// Records that the log has been recovered for this epoch.
async::Task<Status> label_cache(async::EventLoop& loop, const log::Log& log, model::LeaderEpoch epoch);
// Blocks. Returns that epoch for the log in `directory`, or -1 if it has none.
Result<model::LeaderEpoch> cached_epoch(async::Disk& disk, const std::string& directory);

class WalRecovery {
 public:
  struct Request {
    Leadership order;
    model::WalTail tail;
    log::LogSpec spec;  // without its path
    bool has_state = false;
    bool is_cache_damaged = false;
    // The final high watermark of the tail's last term, if this process has led it.
    std::optional<model::Offset> own_end = std::nullopt;
  };
  // The references outlive it.
  WalRecovery(log::DataDirectories& directories, remote::LogStore& remote, WalPort& wal,
              async::StopSource& stop, Request request)
      : directories_(directories), remote_(remote), wal_(wal), stop_(stop), request_(std::move(request)) {}

  // Waits out an outage of the store, until it is stopped. Fails with kCorruptRecord if acknowledged rows
  // are or may be lost. The closed log then has what is left, up to found_end().
  async::Task<Result<std::unique_ptr<log::Log>>> run();
  model::Offset found_end() const { return found_end_; }
  // Whether `own_end` has made up for damaged streams.
  bool has_only_copy() const { return has_only_copy_; }

 private:
  async::Task<Status> recover();
  async::Task<Status> open_log();
  async::Task<Result<bool>> open_cache();
  async::Task<Status> discard_cache();
  async::Task<Result<std::string>> read_writers();
  async::Task<Status> seal_last_span();
  async::Task<Status> replay_spans();
  async::Task<Status> take(Slice batches);
  bool has_had_loss() const { return request_.order.state.loss_epoch >= model::LeaderEpoch(0); }

  log::DataDirectories& directories_;
  remote::LogStore& remote_;
  WalPort& wal_;
  async::StopSource& stop_;
  Request request_;
  std::unique_ptr<log::Log> log_;
  model::Offset verified_{0};  // the log is the bucket's history up to here
  model::Offset found_end_{0};
  bool has_only_copy_ = false;
};

}  // namespace strom::replica
