// LogOpener: opens a replica's log and checks it against the inventory (INV-13). An incomplete log is
// replaced or salvaged if the control request allows that, and refused otherwise:
//     not in the ISR or eligible, another server leads     moved aside, then replicated again
//     sole replica, a KV snapshot has every recorded row   continues at the snapshot's offset
//     leader, the operator accepted the loss               keeps what is valid, or continues at a snapshot
// A follower never continues with a shorter log in a leader epoch in which its process has followed.
// After a restore, a log with other rows than remote storage is moved aside; an outage delays that check.
// One object per attempt. Lives on: the bucket's shard. Rationale: docs/decisions/0017-log-inventory.md.
// Fluss has no counterpart.
#pragma once

#include <memory>
#include <optional>

#include "kv/kv_tablet.h"
#include "log/data_directories.h"
#include "log/log.h"
#include "model/table_info.h"
#include "remote/log_store.h"
#include "replica/lake_source.h"
#include "replica/leadership.h"
#include "replica/log_record.h"

namespace strom::replica {

// kIneligibleReplica, with the remedy. The coordinator removes a replica that returns it from the ISR.
Error incomplete_log(const Leadership& order, const model::TableInfo& table, std::string_view reason);

class LogOpener {
 public:
  struct Request {
    Leadership order;
    std::shared_ptr<const model::TableInfo> table;
    model::ServerId server;
    log::LogSpec spec;                  // without its path
    std::optional<LogRecord> record;    // nothing: a new log, or one that predates the inventory
    std::optional<std::string> damage;  // found while the log was last open
    // This process has followed in the order's leader epoch, so the leader may credit it with this offset.
    std::optional<model::Offset> claimed_end = std::nullopt;
    remote::LogStore* remote_logs = nullptr;
    LakeSource* lake = nullptr;       // It also commits the KV snapshots that replace a log.
    bool is_metadata_current = true;  // See ReplicaSet::Config::check_metadata.
  };
  // Both outlive it.
  LogOpener(log::DataDirectories& directories, const kv::TabletSurroundings& states, Request request);

  // Errors: incomplete_log(), and those of the disk and of remote storage.
  async::Task<Result<std::unique_ptr<log::Log>>> open();
  // In place of open(), for a leader whose log has passed it: if the log ends before the lake, sets it aside
  // and starts one at the lake's end, or at the remote log's if that is further. The log is closed
  // afterwards. `table` is null for a log table; a primary-key bucket gets a KV snapshot at that offset
  // first.
  async::Task<Status> continue_at_lake(LakeEnd lake, std::shared_ptr<kv::Table> table,
                                       async::StopSource& stop);
  // The log was incomplete: its record no longer applies if open() succeeded.
  bool was_incomplete() const { return loss_.has_value(); }
  // Where an incomplete log ended.
  model::Offset found_end() const { return end_; }

 private:
  async::Task<Status> verify();
  void verify_missing();
  // The end of the committed remote log, if it has segments.
  async::Task<Result<std::optional<model::Offset>>> remote_end() const;
  async::Task<Result<std::optional<std::string>>> shortfall() const;
  bool is_behind_snapshot() const;
  async::Task<Status> repair();
  async::Task<Status> accept_loss();
  async::Task<Status> continue_without_rows();
  // False if no intact snapshot reaches `least`; the log is then unchanged.
  async::Task<Result<bool>> continue_at_snapshot(model::Offset least);
  async::Task<Status> replace_with_empty_log(std::string reason = "");  // The default is the loss.
  std::string staging_directory(const std::string& root) const;
  // log_opener_fork.cc
  bool awaits_restore_election() const;
  async::Task<Status> check_restored_log();
  // log_opener_lake.cc
  async::Task<Status> skip_to(LakeEnd lake, std::shared_ptr<kv::Table> table, async::StopSource& stop);
  async::Task<Status> continue_at_remote_end();
  async::Task<Status> snapshot_at(LakeEnd lake, std::shared_ptr<kv::Table> table, async::StopSource& stop);
  async::Task<Result<kv::StateMark>> checkpoint_remaining_rows(std::shared_ptr<kv::Table> table,
                                                               std::string directory,
                                                               async::StopSource& stop);

  async::Task<Status> open_log();
  async::Task<void> close_log();
  Result<log::LogDirectory*> place();
  model::Timestamp now() const { return model::Timestamp(states_.runtime.clock().wall_ms()); }
  bool leads() const { return order_.state.leader == request_.server; }

  log::DataDirectories& directories_;
  const kv::TabletSurroundings& states_;
  const Request request_;
  const Leadership& order_;
  std::unique_ptr<log::Log> log_;
  std::optional<std::string> loss_;
  bool only_behind_snapshot_ = false;  // that is the whole loss
  model::Offset end_{0};
};

}  // namespace strom::replica
