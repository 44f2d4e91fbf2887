// Driver: one run of a database pipeline, from the stored checkpoint until an error or the worker's stop. It
// alternates between a page of a copy and a batch of the stream. Lives on: the worker's loop. Rationale:
// docs/decisions/0071-ingest-worker.md.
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

namespace strom::ingest::database {

// The progress of a table's comparison with its source.
struct RowComparison {
  LogPosition position = 0;                // the next step waits until the stream has reached it
  std::vector<std::string> last_key = {};  // of the last page, whose differences may still be open
  bool scans_target = false;               // all rows of the source were read
  KeyValues keys = {};                     // of the target, yet to be found in the source
};

class Driver {
 public:
  Driver(Worker& worker, Source& source) : worker_(worker), source_(source) {}

  // Works as Worker::Driver describes, once.
  async::Task<Status> run();

 private:
  struct Table {
    Table(Worker& worker, const TableState& stored) : state(stored), saved(stored), mirror(worker) {}
    bool stopped() const { return !error.empty() || !state.broken.empty(); }
    bool active() const { return listed && !stopped() && described.problem.empty(); }

    TableState state;  // at the last boundary, except that the position of a following table is `reached_`
    TableState saved;  // in the stored checkpoint
    SourceTable described;
    Mirror mirror;
    std::string error;  // why it is stopped until the next run
    bool listed =
        true;  // in checkpoints; false if it is another pipeline's, or left the source before a copy
    bool following = false;
    int64_t open_changes = 0;  // since the last boundary
    int64_t changes = 0;
    std::optional<RowComparison> comparison;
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
    return worker_.blocking([=, this] { return (source_.*member)(arguments...); });
  }
  // Returns true, and moves `next`, once per interval.
  bool due(async::Instant& next, async::Duration interval) const;

  // driver.cc
  async::Task<Status> load();
  async::Task<Status> step();
  async::Task<Status> send_probe();
  async::Task<Status> pass_probe();
  void publish();
  void leave_stream(Table& table) const;
  void stop_until_resume(Table& table, std::string error);
  void stop_until_resync(Table& table, const std::string& reason, Cause cause = Cause::kNone);
  // Stops the table if an error of its target concerns only that table. Returns any other.
  Status absorb(Table& table, Status status);
  void lose_history(const Error& error);

  // driver_tables.cc
  async::Task<Status> read_catalog();
  Status add_table(SourceTable described);
  async::Task<Status> follow_catalog(Table& table);
  async::Task<Status> start_tables();
  async::Task<Status> start_table(Table& table);
  Table* next_to_copy();
  async::Task<Status> copy_some(Table& table);
  async::Task<Status> copy_page(Table& table);
  // Returns nothing if the table has stopped or changed.
  async::Task<Result<std::optional<CopyPage>>> read_page(Table& table);

  // driver_columns.cc
  // Takes every description from the catalog. Copies and comparisons read the columns of `table.described`.
  void set_described(Table& table, SourceTable described);
  // Alters an open target to suit `table.described`.
  async::Task<Status> follow_columns(Table& table);
  async::Task<Status> adopt(Table& table, std::shared_ptr<const SourceTable> definition);

  // driver_compare.cc
  // Has the table compared and repaired, as far as the pipeline allows. The table may leave the stream.
  void raise_doubt(Table& table, const Doubt& doubt);
  Table* next_to_compare();
  async::Task<Status> compare_some(Table& table);
  async::Task<Status> compare_page(Table& table);
  async::Task<Status> compare_keys(Table& table);

  // driver_stream.cc
  bool has_joining_table() const;
  async::Task<Status> start_stream();
  async::Task<Status> stream_some(Millis wait);
  Table* table_of(const SourceEvent& event);
  async::Task<Status> check_partition(Table& table, uint32_t partition);
  Status apply(Table& table, SourceEvent& event);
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
  std::deque<Table> tables_;  // only grows, so references stay valid
  bool has_history_ = false;

  bool streaming_ = false;
  std::unordered_map<std::string, Table*> followers_;  // by ID
  std::vector<Table*> in_transaction_;
  LogPosition reached_ = 0;
  LogPosition saved_reached_ = 0;
  std::optional<Probe> probe_;

  std::optional<async::Started<Status>> background_checkpoint_;
  async::Instant next_catalog_;
  async::Instant next_checkpoint_;
  async::Instant next_probe_;
  async::Instant next_report_;
  async::Instant next_start_;
};

}  // namespace strom::ingest::database
