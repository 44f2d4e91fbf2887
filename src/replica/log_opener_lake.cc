// How a LogOpener moves a log on to the end of the registered lake snapshot.
#include "base/logging.h"
#include "kv/indexes.h"
#include "kv/recovery.h"
#include "remote/tiered_log.h"
#include "replica/log_opener.h"

namespace strom::replica {

using async::Task;
using model::Offset;

Task<Status> LogOpener::continue_at_lake(LakeEnd lake, std::shared_ptr<kv::Table> table,
                                         async::StopSource& stop) {
  Status done = co_await open_log();
  if (done.ok()) {
    end_ = log_->end_offset();
    if (end_ < lake.offset) done = co_await skip_to(std::move(lake), std::move(table), stop);
  }
  co_await close_log();
  co_return done;
}

// The log is replaced last: after an error or a crash, the next attempt finds it as it was.
Task<Status> LogOpener::skip_to(LakeEnd lake, std::shared_ptr<kv::Table> table, async::StopSource& stop) {
  loss_ = fmt::format("it ends at offset {}, and lake snapshot {} at {}", end_, lake.snapshot, lake.offset);
  if (STROM_CO_TRY(co_await remote_end()) >= lake.offset) co_return co_await continue_at_remote_end();
  if (table == nullptr) {
    STROM_CO_TRY(co_await replace_with_empty_log());
    STROM_CO_TRY(co_await log_->truncate_fully_and_start_at(lake.offset));
  } else {
    STROM_CO_TRY(co_await snapshot_at(lake, std::move(table), stop));
    if (!STROM_CO_TRY(co_await continue_at_snapshot(lake.offset))) {
      co_return make_error(ErrorCode::kStorage, "the new KV snapshot at offset {} cannot be downloaded",
                           lake.offset);
    }
  }
  log_warn("replica", "continuing the log at the lake's end bucket={} table={} local={} lake={} snapshot={}",
           order_.bucket, order_.path, end_, lake.offset, lake.snapshot);
  co_return Status();
}

Task<Status> LogOpener::continue_at_remote_end() {
  const std::optional<Offset> end = STROM_CO_TRY(co_await remote_end());
  if (end <= log_->end_offset()) co_return Status();
  // An empty log at the newest snapshot has that snapshot's KV store, which the remote changelog continues.
  if (log_->start_offset() != order_.snapshot_offset || log_->end_offset() != order_.snapshot_offset)
    STROM_CO_TRY(co_await replace_with_empty_log());
  remote::TieredLog tiers(states_.loop, request_.remote_logs, order_.path, *log_);
  co_return co_await tiers.restart_at(*end);
}

// No changelog leads to this state, so followers and later leaders can get it only from a KV snapshot.
Task<Status> LogOpener::snapshot_at(LakeEnd lake, std::shared_ptr<kv::Table> table, async::StopSource& stop) {
  const std::string work = staging_directory(log_->directory().path()) + "-lake";
  const std::string checkpoint = async::join_path(work, "checkpoint");
  async::Disk& disk = states_.runtime.disk();
  STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, [&]() -> Status {
    STROM_TRY(disk.remove_all(work));
    return disk.create_directories(work);
  }));
  auto mark = co_await request_.lake->checkpoint_rows(order_, table, lake, checkpoint,
                                                      async::join_path(work, "store"));
  const bool unreadable = mark.code() == ErrorCode::kLakeSnapshotNotExist;
  // Only an election records that the KV store lacks the lake's rows, so a retry must not give them up.
  if (unreadable && !request_.table->options.lake_enabled && order_.accept_loss) {
    log_warn("replica",
             "keeping the remaining KV rows, the disabled lake is unreadable bucket={} table={} reason={}",
             order_.bucket, order_.path, mark.error().message);
    mark = co_await checkpoint_remaining_rows(table, checkpoint, stop);
  } else if (unreadable) {
    mark =
        reword(mark.error(),
               "{}. Fix the lake; or, to lose the rows that only the lake has, set {}=false and elect again",
               mark.error().message, model::kLakeEnabledKey);
  }
  Status done = mark.ok() ? Status() : Status(mark.error());
  if (done.ok()) {
    mark->applied = lake.offset;
    done = co_await request_.lake->commit_snapshot(order_, checkpoint, *mark, table->values()->is_tagged());
  }
  const Status removed =
      co_await async::run_on(states_.runtime.pool(), states_.loop, [&] { return disk.remove_all(work); });
  co_return done.ok() ? removed : done;
}

Task<Result<kv::StateMark>> LogOpener::checkpoint_remaining_rows(std::shared_ptr<kv::Table> table,
                                                                 std::string directory,
                                                                 async::StopSource& stop) {
  STROM_CO_TRY(co_await continue_at_remote_end());
  remote::TieredLog tiers(states_.loop, request_.remote_logs, order_.path, *log_);
  kv::KvTablet::Spec spec{order_.path, log_->directory().state_path(order_.path, order_.bucket),
                          std::move(table), &tiers};
  kv::RecoveredState state =
      STROM_CO_TRY(co_await kv::recover_state(states_, std::move(spec), *log_, log_->end_offset(), stop));
  if (state.indexes != nullptr) co_await state.indexes->close(false);
  const Status copied = co_await async::run_on(states_.runtime.pool(), states_.loop, [&]() -> Status {
    const std::unique_ptr<kv::Store> store = std::move(state.store);
    STROM_TRY(store->checkpoint(directory));
    return {};
  });
  if (!copied.ok()) co_return copied.error();
  state.applied.ids.reset();  // the lost rows have taken some of them
  co_return state.applied;
}

}  // namespace strom::replica
