// A prepared statement, and a portal: a statement with its parameters and its unsent rows. Lives on: the
// port's loop.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "pg/command.h"
#include "pg/memory.h"
#include "serve/key_query.h"
#include "serve/workers/pool.h"

namespace strom::pg {

struct TransactionReads;

using SharedFields = std::shared_ptr<const std::vector<pgwire::Field>>;

struct Statement {
  explicit Statement(SessionMemory& memory) : charge(memory) {}

  std::string sql;
  std::string written;  // The start of the client's text, if that has more: COPY, DECLARE or a final comment.
  Command command;
  std::vector<pgwire::Oid> declared_types;  // one per parameter; kUnspecified if the client has left it open
  std::vector<pgwire::Oid> types;           // the same, completed when the statement is described
  // The columns that the client was told. It is null for a statement without a result, and for a query that
  // runs without having been described.
  SharedFields fields;

  std::optional<serve::KeyQuery> by_key;
  // What `by_key` has returned last, and the same columns for the client.
  std::shared_ptr<const serve::KeyDescription> key_description;
  SharedFields key_fields;
  Charge charge;

  // Gives the parameters that the client has left open these types.
  void infer_types(const std::vector<pgwire::Oid>& inferred);
};

// Whole DataRow messages, first in, first out.
class RowQueue {
 public:
  std::string& back() { return bytes_; }
  size_t size() const { return bytes_.size() - begin_; }
  // Moves rows until `out` has `out_bytes`, but at most `max_rows`. Returns their number.
  size_t move_to(std::string& out, size_t out_bytes, size_t max_rows);
  void clear();

 private:
  std::string bytes_;
  size_t begin_ = 0;
};

struct Cursor {
  CursorOptions options;
  uint64_t serial = 0;         // See Transaction::next_serial().
  bool rounds_floats = false;  // The text of its floats has too few digits.
  bool is_held = false;        // It has outlasted a transaction.
  // These rows belong to a FETCH whose portal is suspended. Any other one skips them.
  size_t reserved_rows = 0;
  uint64_t reserved_for = 0;
};

struct Portal {
  Portal(std::shared_ptr<Statement> of, SessionMemory& memory) : statement(std::move(of)), charge(memory) {}

  const std::shared_ptr<Statement> statement;
  std::vector<std::optional<std::string>> values;
  std::vector<int16_t> value_formats;
  std::vector<int16_t> result_formats;

  std::optional<Cursor> cursor;  // It is set if DECLARE has made the portal.
  uint64_t fetch_serial = 0;     // It is set once the portal of a FETCH statement has been suspended.

  bool started = false;
  SharedFields fields;  // It is known once the portal has started, if it has a result.
  RowQueue rows;
  bool complete = false;  // No rows follow those in the queue.
  Failure failure;        // It is reported after the queued rows, once the portal is complete.

  // While a worker produces the rows:
  std::optional<serve::WorkerQuery> query;
  std::string partial_message;
  async::Instant expiry = async::Instant::never();
  bool fetching = false;
  std::shared_ptr<TransactionReads> reads;  // It may be null.

  Charge charge;

  // Whether this is the portal of a COPY or DECLARE statement, which has no result of its own.
  bool wraps_query() const { return !cursor && statement->command.wraps_query(); }
  // Sets `fields`. It fails if they differ from the statement's, or do not fit the result formats.
  Failure accept_fields(SharedFields found);
  // Charges the session for the parameters and the rows.
  Failure update_charge();
  // Completes the portal, and cancels a query that is still running.
  void finish(Failure reason);
  // The same, and discards the queued rows.
  void fail(Failure reason);
};

pgwire::Diagnostic result_type_changed();

}  // namespace strom::pg
