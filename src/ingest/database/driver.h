// Driver: one run of a database pipeline, from the stored checkpoint until an error or the worker's stop. It
// alternates between a page of a copy, a step of a pass and a batch of the stream. Lives on: the worker's
// loop. Rationale: docs/decisions/0071-ingest-worker.md.
//
// Each table has its own position in the source's log. The stream starts at the lowest position of the
// tables that follow it, and goes back when a copied table joins them:
//
//   log      ----------S------------------E------->
//   orders   ===== follows ===============|             skips S to E in the replay
//   items              |...... copy ......|             replays from S, and is consistent at E
#pragma once

#include <deque>
#include <unordered_map>

#include "async/join.h"
#include "ingest/database/mirror.h"
#include "ingest/database/page_reader.h"
#include "ingest/database/pass.h"

namespace strom::ingest::database {

// How far a target has followed the last change of its source's columns.
struct ColumnProgress {
  SourceTable catalog = {};  // with the excluded columns
  bool followed = false;
  bool awaits_renames = false;                 // The target is altered once the log has told them.
  std::optional<LogPosition> settles_at = {};  // The log has older definitions only before this.
  std::vector<model::SourceWarning> warnings = {};
};

class Driver {
 public:
  Driver(Worker& worker, Source& source, ExcludedTables& excluded)
      : worker_(worker), source_(source), excluded_(excluded) {}

  // Works as Worker::Driver describes, once.
  async::Task<Status> run();

 private:
  struct PendingVerify {
    model::VerifyRequest request;
    LogPosition position = 0;                  // the end of the source's log when the request arrived
    std::optional<int64_t> after_passes = {};  // Table::passes_to_settle() at that position
  };
  struct Table {
    Table(Worker& worker, const TableState& stored) : state(stored), saved(stored), mirror(worker) {}
    bool stopped() const { return !error.empty() || !state.broken.empty(); }
    bool active() const {
      return listed && !stopped() && described.problem.empty() && !state.gone && !deferred;
    }
    bool is_copying() const {
      return active() && (state.phase == Phase::kEmptying || state.phase == Phase::kCopying);
    }
    bool in_pass() const { return pass && !pass->ended && active(); }
    // Returns the value of `passes` at which the present doubts are settled, whatever doubts follow.
    int64_t passes_to_settle() const {
      return passes + (state.unverified.empty() ? 0 : 1) + (state.queued.empty() ? 0 : 1);
    }
    bool has_settled(int64_t wanted) const { return passes >= wanted || state.unverified.empty(); }

    TableState state;  // at the last boundary, except that the position of a following table is `reached_`
    TableState saved;  // in the stored checkpoint
    SourceTable described;
    ColumnProgress columns;
    Mirror mirror;
    PageReader pages;
    std::string error;  // why it is stopped until the next run
    bool listed =
        true;  // in checkpoints; false if it is another pipeline's, or left the source before a copy
    bool following = false;
    int64_t open_changes = 0;  // since the last boundary
    int64_t changes = 0;
    bool deferred = false;                 // It waits for TableState::lost_log_repair_ms.
    std::optional<LogPosition> drains_to;  // See driver_drain.cc.

    std::optional<Pass> pass;                  // Only schedule_passes() removes it.
    std::optional<LogPosition> pass_position;  // an end of the source's log after the last doubt
    std::optional<KeyCount> admitted;          // what the admission has counted, for the repair after it
    int64_t passes = 0;                        // that have settled doubts in this run
    std::optional<int64_t> sync_passes;        // passes_to_settle() at the position of `sync_`
    async::Instant next_pass;
    std::optional<PendingVerify> verify;
  };
  // The end of the source's log at some time.
  struct Probe {
    LogPosition position = 0;
    int64_t wall_ms = 0;
    std::optional<int64_t> sync;
  };

  // Calls a member of the source on its thread.
  template <class Member, class... Arguments>
  auto ask(Member member, Arguments... arguments) {
    return worker_.blocking(
        [this, member, ... arguments = std::move(arguments)] { return (source_.*member)(arguments...); });
  }
  // Does the same for a pass, whose next query then waits as --repair-load demands.
  template <class R, class... Parameters, class... Arguments>
  async::Task<R> ask_paced(const Pass& pass, R (Source::*member)(Parameters...), Arguments... arguments) {
    const async::Instant start = worker_.loop().now();
    R result = co_await ask(member, std::move(arguments)...);
    if (!pass.full_speed) charge_query(start);
    co_return result;
  }
  // Returns true, and moves `next`, once per interval.
  bool due(async::Instant& next, async::Duration interval) const;

  // driver.cc
  async::Task<Status> step();
  async::Task<Status> send_probe();
  async::Task<Status> pass_probe();
  async::Task<Status> finish_sync();
  bool has_reached(const Table& table, LogPosition position) const;
  void leave_stream(Table& table) const;
  void stop_until_resume(Table& table, std::string error);
  void stop_until_resync(Table& table, const std::string& reason, Cause cause = Cause::kNone);
  // Stops the table if an error of its target concerns only that table. Returns any other.
  Status absorb(Table& table, Status status);

  // driver_report.cc
  void publish();
  std::optional<model::PassProgress> pass_progress(const Table& table) const;

  // driver_history.cc
  async::Task<Status> load();
  async::Task<Status> resume_history(const State& stored);
  async::Task<Status> translate_positions();
  async::Task<Status> enter_eras(std::vector<Table*> tables);
  void lose_history(const Error& error);
  void lose_log(Table& table, const std::string& reason);
  // Gives up the table's position, so that it starts again.
  void interrupt(Table& table, const Doubt& doubt);
  void release_positions();

  // driver_catalog.cc
  async::Task<Status> read_catalog();
  // Removes the skipped tables that have not started, and returns the warnings of all.
  std::vector<model::SourceWarning> skip_tables(std::vector<SourceTable>& described) const;
  void stop_if_all_are_lost(const std::vector<SourceTable>& described);
  void lose_table(Table& table);
  bool make_room_for_table();
  Status add_table(SourceTable described);
  async::Task<Status> follow_catalog(Table& table);
  // Stops a table whose open target has another key than `table.described`.
  bool check_key(Table& table);

  // driver_drain.cc
  // Returns whether a table that the catalog no longer shows must first take its last changes.
  async::Task<Result<bool>> must_drain(Table& table);
  bool is_draining(const Table& table) const;
  void adopt_while_draining(Table& table, std::shared_ptr<const SourceTable> definition);
  void cut_drain_short(Table& table) const;
  static void forget_drain(Table& table);
  async::Task<Status> end_drains();

  // driver_tables.cc
  async::Task<Result<bool>> ensure_history(Table& table);
  async::Task<Status> start_tables();
  async::Task<Status> start_table(Table& table);
  async::Task<Status> start_target(Table& table, LogPosition position);
  Table* next_to_copy();
  async::Task<Status> copy_some(Table& table);
  async::Task<Status> copy_page(Table& table);
  // Returns nothing if the table has stopped or changed.
  async::Task<Result<std::optional<CopyPage>>> accept_page(Table& table, Result<CopyPage> page);

  // driver_columns.cc
  // Removes the stored values of newly excluded columns. It precedes the first catalog reading.
  async::Task<Status> erase_excluded(Table& table);
  // Takes every description from the catalog. Copies and comparisons read the columns of `table.described`.
  void set_described(Table& table, SourceTable described);
  // Alters an open target to suit `table.described`.
  async::Task<Status> follow_columns(Table& table);
  // Does so at a first start or a resync, and drops leftovers. Its errors are the target's.
  async::Task<Status> start_columns(Table& table);
  async::Task<Status> alter_columns(Table& table);
  async::Task<Status> settle_columns();
  // Reads the catalog, unless this has done so since the stream's last batch arrived.
  async::Task<Status> refresh_catalog();
  async::Task<Status> follow_renames(const SourceEvent& event);
  async::Task<Status> adopt(Table& table, std::shared_ptr<const SourceTable> definition);

  // driver_passes.cc
  // Has the table compared and repaired, as far as the pipeline allows. The table may leave the stream.
  void raise_doubt(Table& table, const Doubt& doubt);
  void charge_query(async::Instant start);
  void retry_read(Table& table);
  async::Task<Status> take_verify_requests();
  bool wants_pass(const Table& table, Pass::Kind kind) const;
  async::Task<Status> start_pass(Table& table, Pass::Kind kind);
  // The first ends an admission, and the second any other pass.
  async::Task<Status> admit(Table& table);
  void finish_pass(Table& table);
  async::Task<Status> schedule_passes();
  Millis time_to_pass_step() const;
  async::Task<Status> compare_some();

  // driver_compare.cc. These require a pass, which each reading of the catalog may end.
  async::Task<Status> advance_pass(Table& table);
  bool may_write(const Table& table) const;
  bool limits_deletions(const Table& table) const;
  static void repeat_batch(Table& table);
  async::Task<Status> compare_page(Table& table);
  async::Task<Status> settle_page(Table& table);
  // Writes the differences, drops them or stops the table. Returns whether the batch is settled.
  async::Task<Result<bool>> resolve_differences(Table& table);
  async::Task<Status> compare_keys(Table& table);
  // Calls Source::missing_keys() with keys of the target's types.
  async::Task<Result<std::optional<KeyValues>>> absent_keys(Table& table, KeyValues keys);
  async::Task<Status> settle_keys(Table& table);
  // Applies --on-truncate and the deletion limit.
  async::Task<Status> check_absent_keys(Table& table, KeyCount count);
  async::Task<Status> end_key_step(Table& table);

  // driver_log.cc
  // Closes the source's snapshot unless its table still needs it.
  async::Task<Status> release_snapshot();
  // Has the table start again in a new target, which recreate_log() then makes.
  void restart_log(Table& table, const std::string& reason);
  async::Task<Status> recreate_log(Table& table);
  async::Task<Status> advance_log_pass(Table& table);
  async::Task<Status> take_log_snapshot(Table& table);
  async::Task<Status> read_log_snapshot(Table& table);
  void settle_log_pass(Table& table, RowTally::Totals found);

  // driver_stream.cc
  bool must_start_stream(bool copying) const;
  async::Task<Status> start_stream();
  async::Task<Status> stream_some(Millis wait);
  Table* table_of(const SourceEvent& event);
  async::Task<Status> check_partition(Table& table, uint32_t partition);
  Status apply(Table& table, SourceEvent& event);
  async::Task<Status> take_unlogged_change(const SourceEvent& event);
  void raise_logged_doubt(Table& table, const Doubt& doubt);
  void pass_boundary(const SourceEvent& event);

  // driver_checkpoint.cc
  async::Task<Status> checkpoint();
  async::Task<Status> checkpoint_in_background();
  async::Task<Status> join_checkpoint();
  async::Task<Status> write_checkpoint();
  async::Task<Result<TableState>> make_durable(Table& table, TableState state);
  async::Task<Status> confirm();

  Worker& worker_;
  Source& source_;
  ExcludedTables& excluded_;
  std::deque<Table> tables_;         // only grows, so references stay valid
  Table* snapshot_table_ = nullptr;  // A source has one snapshot of an append-only table at a time.
  bool has_history_ = false;
  std::string renewed_source_;  // the state of a history that is about to be renewed
  std::optional<int64_t> retention_limit_;

  bool streaming_ = false;
  bool catalog_is_fresh_ = false;
  std::unordered_map<std::string, Table*> followers_;  // by ID
  std::vector<Table*> in_transaction_;
  LogPosition reached_ = 0;
  LogPosition saved_reached_ = 0;
  std::optional<Probe> probe_;
  std::optional<int64_t> sync_;  // Its position is reached, and it waits for passes.
  async::Instant last_change_;
  async::Instant stream_start_;

  std::array<Table*, Pass::kKinds> passes_{};  // by kind
  std::array<size_t, Pass::kKinds> next_table_{};
  size_t turn_ = 0;
  async::Instant turn_end_;
  async::Instant next_query_;

  std::optional<async::Started<Status>> background_checkpoint_;
  async::Instant next_catalog_;
  async::Instant next_checkpoint_;
  async::Instant next_probe_;
  async::Instant next_report_;
  async::Instant next_start_;
};

}  // namespace strom::ingest::database
