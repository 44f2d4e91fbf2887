// Source: a database whose tables are copied and whose log of changes is followed. The driver
// (database/driver.h) counts changes, writes rows, evolves tables and checkpoints; a source only reads.
// Lives on: the driver's thread. Calls block, and each must time out eventually.
//
// The code of an error decides what happens:
//   kHistoryLost   every table stops until its resync
//   kTableBroken   from a call about one table: that table stops until its resync
//   any other      the pipeline reports it, and starts again from its checkpoint with a new Source
// kInvalidConfig and kAuthenticate also say that a user must act.
// The driver appends the advice to resync. No message may contain the password.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "format/row/value.h"
#include "model/data_type.h"
#include "model/pipeline.h"

namespace strom::ingest {

// The source was replaced or rolled back, or no longer has the log that the pipeline needs.
inline constexpr ErrorCode kHistoryLost = ErrorCode::kLogOffsetOutOfRange;
inline constexpr ErrorCode kTableBroken = ErrorCode::kInvalidTable;

// A place in the source's log: an LSN, or a binlog's file number and offset. It ascends in commit order.
using LogPosition = uint64_t;

struct SourceName {
  std::string schema;  // in MySQL, the database
  std::string table;

  std::string to_string() const { return schema + "." + table; }
  friend auto operator<=>(const SourceName&, const SourceName&) = default;
};

struct SourceColumn {
  std::string name;
  model::DataType type;  // nullable, also in the key
  // Whether adding this column may have given existing rows a value. Only the catalog needs to say so.
  bool has_default = false;

  friend bool operator==(const SourceColumn&, const SourceColumn&) = default;
};

// A table as the catalog shows it now, or as the log shows it at some change. Both must map a type alike.
struct SourceTable {
  SourceName name;
  // Pairs events with tables: an OID, or else the name. A table whose ID changes in the catalog stops.
  std::string id;
  std::vector<SourceColumn> columns = {};
  std::vector<size_t> key = {};  // indexes of columns; the log may give any order, or none if it cannot tell

  // Only the catalog fills the rest.
  int64_t estimated_rows = 0;
  std::string problem = {};  // why the table cannot be ingested, with the statement that remedies it
  std::string marker = {};   // see Source::verify()
  bool published = true;     // It is false while the stream omits the table's changes.
};

// A value that the column's type cannot hold. The driver stops the table, or stores null if it is told to.
struct InvalidValue {
  size_t column = 0;
  std::string text;  // as the source prints it, such as "0000-00-00"
};

struct SourceRow {
  format::RowValue values;  // one per column of its SourceTable; null if invalid or unchanged
  std::vector<InvalidValue> invalid = {};
  std::vector<size_t> unchanged = {};  // columns that the log omits; none if the key changes
};

struct SourceEvent {
  enum class Kind : uint8_t {
    kUpsert,    // an insert or update
    kDelete,    // only the key of `row` matters
    kBreak,     // a change that cannot be followed, such as TRUNCATE; the table stops
    kBoundary,  // the end of a transaction, or progress between transactions
  };
  Kind kind = Kind::kBoundary;
  // kBoundary: everything before this position was delivered, and start_stream() accepts it. Otherwise any
  // position that is at least the boundary before the transaction, and less than the one after it.
  LogPosition position = 0;
  // Keep the same object while the definition is the same: the driver maps columns once per object. kBreak
  // needs only `id`, and stops every table if this is null.
  std::shared_ptr<const SourceTable> table = nullptr;
  SourceRow row = {};
  std::optional<SourceRow> before = std::nullopt;  // of an update; only its key matters, if that changed
  std::string reason = {};                         // kBreak: "the source table was truncated"
  int64_t commit_ms = 0;                           // kBoundary: since the epoch, or 0 if unknown
  uint32_t partition = 0;  // of the row, at least in the stream's first change there; see has_partition()
};

struct TableStart {
  SourceTable table;     // as it was at `position`, or earlier
  LogPosition position;  // the copy sees every earlier transaction, and the stream has every later one
};

struct CopyPage {
  std::vector<SourceRow> rows;
  std::vector<std::string> last_key;  // of the last row, in any form and any bytes; unused without rows
  bool last = false;                  // an empty page that is not the last is requested again
};

using KeyValues = std::vector<format::RowValue>;

struct SourceFindings {
  std::vector<std::string> problems;  // each with the exact statement or setting that is missing
  std::vector<model::SourceWarning> warnings;
};

struct LogRetention {
  std::optional<int64_t> bytes;  // that the source keeps for this pipeline
  std::vector<model::SourceWarning> warnings;
};

// What a source is opened with: Result<std::unique_ptr<Source>> open_source(const SourceOptions&), which
// connects and changes nothing. jobs.cc lists these functions.
struct SourceOptions {
  model::Pipeline pipeline;
  model::SourceUrl url;
  std::string password = {};
  std::function<bool(const SourceName&)> selects = nullptr;  // whether the pipeline includes a table
};

class Source {
 public:
  virtual ~Source() = default;

  // Checks the server's settings and the user's privileges, and changes nothing.
  virtual Result<SourceFindings> check() = 0;
  // Undoes whatever of the pipeline's makes the application's writes fail, even if a table then needs a
  // resync. The driver calls this first and then every few seconds, with or without a history.
  virtual Status unblock_writes() { return {}; }
  // Returns the selected tables. The driver calls this every few seconds, and adds and widens columns by it.
  virtual Result<std::vector<SourceTable>> describe() = 0;
  // Called when a table's marker differs from the one that was last accepted. Returns kTableBroken if rows
  // may have changed in a way that neither the log nor the columns show. A source with missing_keys() may
  // instead return what happened, and the driver then compares the rows.
  virtual Result<std::string> verify(const SourceTable& table, const std::string& earlier_marker) = 0;
  // Whether the last describe() found this partition. It does not block.
  virtual bool has_partition(const SourceTable& /*table*/, uint32_t /*partition*/) const { return true; }
  // Returns kHistoryLost if resume() would, and changes nothing in the source.
  virtual Status check_resumable(const std::string& state) = 0;

  // One of these two precedes the calls below. create() starts a new history, and discards an earlier one.
  virtual Status create() = 0;
  // Continues the history of a stored state(), or returns kHistoryLost.
  virtual Status resume(const std::string& state) = 0;
  // Returns what identifies the server and the history delivered so far, as non-empty UTF-8 text. Each
  // checkpoint stores it.
  virtual std::string state() const = 0;
  // Whether resume() could not rule out a rollback of changes that a copy has read, but the stream has not.
  virtual bool may_have_lost_copied_rows() const { return false; }

  // Fixes the start of a table's changes, before its copy. Other tables wait meanwhile, so instead of waiting
  // long for a lock or a transaction it returns nothing, and is called again.
  virtual Result<std::optional<TableStart>> start_table(const SourceTable& table) = 0;
  // Reads about `max_bytes` of decoded rows in key order, with the columns of `table`. `after` is empty or an
  // earlier last_key. After kTableBroken or an invalid value the driver retries if the columns have changed.
  virtual Result<CopyPage> copy_page(const SourceTable& table, const std::vector<std::string>& after,
                                     size_t max_bytes) = 0;
  // Returns the keys that have no row, or nothing if it must be called again. The table has only key columns.
  virtual Result<std::optional<KeyValues>> missing_keys(const SourceTable&, const KeyValues&) {
    return make_error(kTableBroken, "the source does not support a comparison of its rows");
  }

  // Starts the stream, or moves it back. `from` is a boundary, a table's start or a current_position(), and
  // not before a confirmed one. The other calls remain usable, so the stream needs its own connection.
  virtual Status start_stream(LogPosition from) = 0;
  // Returns the events that have arrived, up to about `max_bytes` when decoded, and waits up to `wait` for
  // the first. Only committed changes appear, and a table's upserts and deletes are the same in every replay.
  // The driver ignores the events of unknown tables, and those before a table's own position.
  virtual Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes) = 0;
  // Waits until queries see the transactions that the stream has delivered.
  virtual Status await_visible() { return {}; }
  // Returns a position after every commit so far. A boundary must reach it even if the source stays idle.
  virtual Result<LogPosition> current_position() = 0;
  // Lets the source release its log before `position`. Called only while the stream runs.
  virtual Status confirm(LogPosition position) = 0;
  // Follows each describe(), also before create() and resume().
  virtual Result<LogRetention> retention() { return LogRetention{}; }
  // Returns a position as the source's own tools print it.
  virtual std::string position_text(LogPosition position) const = 0;

  // Called every few seconds while the pipeline has no history. The source stops retaining log for a lost
  // one.
  virtual Status release_log() { return {}; }
  // Removes what create() and start_table() left in the source, if anything. Needs no resume().
  virtual Status clean_up() = 0;
};

}  // namespace strom::ingest
