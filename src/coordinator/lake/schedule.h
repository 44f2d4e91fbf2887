// TieringSchedule: which lake table is due, and which worker has it. Pure: the time comes with each call.
//
//   scheduled --freshness, sync--> pending --assign--> tiering --finish--> scheduled
//                                     ^                   |
//                                     +--backoff, sync-- failed <--fail, timeout, worker exit
//
// It is kept in memory only: a new coordinator's epoch fences all earlier claims. Upstream counterpart:
// coordinator/LakeTableTieringManager.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "async/event_loop.h"
#include "base/result.h"
#include "model/lake_snapshot.h"

namespace strom::coordinator {

struct TieringTime {
  async::Instant instant;  // for deadlines
  model::Timestamp wall;   // for the operator
};

struct TieringWorker {
  std::string name;
  bool is_strom = false;  // else Fluss's Flink job
};

struct TieringRound {
  model::TableId table;
  int64_t epoch = 0;
};

class TieringSchedule {
 public:
  struct Config {
    bool builtin = false;  // the Flink job gets only tables that Strom workers cannot write
    async::Duration strom_timeout = std::chrono::seconds(15);
    async::Duration flink_timeout = std::chrono::minutes(2);
    async::Duration first_backoff = std::chrono::seconds(1);
    async::Duration longest_backoff = std::chrono::minutes(1);
  };
  struct Spec {
    async::Duration freshness{};
    bool flink_only = false;  // Lance
    bool strom_only = false;  // The Flink job would write invalid files.
    async::Duration age{};    // of a table that is added: the time since its last commit, or its creation
    bool awaits_lake_table = false;  // No worker gets it.
  };
  struct Table {
    Spec spec;
    model::TieringState state = model::TieringState::kScheduled;
    int64_t epoch = 0;
    bool reported = false;    // the round of this epoch was ended by its worker, which may repeat the report
    bool rerun = false;       // a sync was requested since the last round began
    bool is_awaited = false;  // That request waits until a round has reached the high watermarks.
    async::Instant due;       // while tiering: when the worker times out
    async::Instant started;   // the current or last round
    async::Duration took{};   // the last round
    async::Instant added;
    async::Instant paused_until{INT64_MIN};  // no worker gets it before then
    TieringWorker worker;                    // of the current or last round
    int32_t failures = 0;                    // consecutive
    std::string error;
    std::optional<model::Timestamp> error_time;
    std::optional<model::Timestamp> round_time;
    std::optional<model::LakeTableSize> size;
  };

  explicit TieringSchedule(Config config) : config_(config) {}

  // All lake tables: adds, updates and forgets.
  void set_tables(const std::map<model::TableId, Spec>& specs, TieringTime now);
  // Applies timeouts and makes tables pending. Call it before the calls below.
  void advance(TieringTime now);

  // The table that has been due longest among those that this worker may get.
  std::optional<TieringRound> assign(const TieringWorker& worker, TieringTime now);
  // These fail with kTableNotExist and kFencedTieringEpoch. `more`: the table is due again at once.
  Status renew(TieringRound round, TieringTime now);
  Status finish(TieringRound round, bool more, std::optional<model::LakeTableSize> size, TieringTime now);
  Status fail(TieringRound round, std::string error, TieringTime now);
  // Takes all tables away from a worker that is gone.
  void release(const std::string& worker, const std::string& reason, TieringTime now);
  // Ends the freshness interval or the backoff. A running round is followed by another.
  void request_sync(model::TableId table, TieringTime now);
  // Makes a table due together with `leader`, unless it is tiered less often or has just been.
  void follow(model::TableId table, model::TableId leader, TieringTime now);
  void pause(model::TableId table, async::Instant until);

  bool is_builtin() const { return config_.builtin; }
  bool may_get(const TieringWorker& worker, const Table& table) const;
  async::Duration timeout_of(const TieringWorker& worker) const;
  const std::map<model::TableId, Table>& tables() const { return tables_; }

 private:
  // Null for a repeated report.
  Result<Table*> find_round(TieringRound round, bool is_report);
  void record_failure(Table& table, std::string error, bool reported, TieringTime now) const;

  Config config_;
  std::map<model::TableId, Table> tables_;
  int64_t first_epoch_ = 0;  // of added tables: one that is enabled again must not reuse its epochs
};

}  // namespace strom::coordinator
