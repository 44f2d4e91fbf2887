// Pass: one comparison of a table with its source. It writes differences as far as the table's doubts allow,
// and returns how it has ended as an event, which its caller applies. Lives on: the worker's loop. Rationale:
// docs/decisions/0084-ingest-repairs-in-place.md.
#pragma once

#include "ingest/database/stream.h"

namespace strom::ingest::database {

class Pass {
 public:
  // What the passes of a pipeline share.
  struct Context {
    TableSet& tables;
    Catalog& catalog;
    const Stream& stream;
    async::Instant next_query = {};  // The source rests until then, as --repair-load demands.
  };

  // The table must have a RunningPass. The last is for a log table. A digest only verifies, and ends with
  // PassAbandoned unless the table is equal.
  static std::unique_ptr<Pass> of_keys(Context& context, Table& table, bool full_speed);
  static std::unique_ptr<Pass> of_digest(Context& context, Table& table, bool full_speed);
  static std::unique_ptr<Pass> of_log(Context& context, Table& table, bool full_speed);
  virtual ~Pass() = default;

  Table& table() const { return table_; }
  bool full_speed() const { return full_speed_; }
  // Whether an event has ended the pass. The calls below require that none has.
  bool ended() const { return !table_.pass; }
  // Returns the time for which the next step must wait, or Millis::max() if it waits for the stream.
  Millis time_to_step() const;
  // Compares one batch. Returns the outcome if the pass ends by itself.
  async::Task<Result<std::optional<Event>>> step();
  // Whether the source has kept the table locked for so long that another may have the turn.
  bool take_stuck() { return std::exchange(stuck_, false); }
  model::PassProgress progress() const;

 protected:
  using Kind = RunningPass::Kind;
  enum class Step : uint8_t { kCounting, kComparing, kDeleting };

  Pass(Context& context, Table& table, bool full_speed);
  virtual async::Task<Status> advance() = 0;
  // Whether the next step only settles what an earlier one has read.
  virtual bool has_batch() const { return false; }

  // The errors of these calls may be the end of the pass, which callers return like any other error.
  Error end(std::optional<Event> outcome);
  Error finish();
  async::Task<Status> read_catalog();
  // Returns nothing if the table has changed, so that the page must be read again.
  async::Task<Result<std::optional<CopyPage>>> accept_page(Result<CopyPage> page);
  // Applies --on-truncate and the deletion limit.
  async::Task<Status> check_absent_keys(KeyCount count);
  template <class T>
  Result<T> from_target(Result<T> result) {
    if (std::optional<Event> stop = result.ok() ? std::nullopt : stop_event(result.error()))
      return end(std::move(stop));
    return result;
  }

  // Calls the source, whose next query then waits as --repair-load demands.
  template <class R, class... Parameters, class... Arguments>
  async::Task<R> ask_paced(R (Source::*member)(Parameters...), Arguments... arguments) {
    const async::Instant start = worker_.loop().now();
    R result = co_await context_.tables.ask(member, std::move(arguments)...);
    charge_query(start);
    co_return result;
  }
  void charge_query(async::Instant start);
  size_t page_bytes() const;
  void retry_read();
  bool may_write() const;
  bool limits_deletions() const;

  Context& context_;
  Worker& worker_;
  Table& table_;
  TableState& state_;
  Mirror& mirror_;
  const Kind kind_;
  const bool full_speed_;
  Step step_;
  LogPosition position_;   // The next step waits until the stream has reached it.
  bool claimed_ = false;   // See SourceWriter::begin_repair().
  int blocked_reads_ = 0;  // in a row, as by a lock
  KeyCount scanned_;       // of the target, in this step
  model::PassFindings findings_;

 private:
  async::Instant retry_at_;
  bool stuck_ = false;
  std::optional<Event> outcome_;
  std::optional<Event> finished_;  // The outcome of a repair waits here for the stream.
};

}  // namespace strom::ingest::database
