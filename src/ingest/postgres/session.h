// Session: a connection to PostgreSQL, whose settings fix the text of values. It is the only user of libpq.
// Blocking; one thread at a time.
#pragma once

#include <charconv>
#include <span>

#include "ingest/source.h"

struct pg_conn;

namespace strom::ingest::postgres {

std::string quote_name(std::string_view name);
std::string quote_text(std::string_view text);

// Returns 0 for a text that is no number.
template <class T>
T number_of(std::string_view text) {
  T number = 0;
  std::from_chars(text.begin(), text.end(), number);
  return number;
}

// A row of a result. A null is an empty string, and so is a column that the row does not have.
class Record {
 public:
  Record(std::shared_ptr<const std::vector<std::string>> names, std::vector<std::string> values)
      : names_(std::move(names)), values_(std::move(values)) {}
  std::string text(std::string_view column) const;
  bool flag(std::string_view column) const { return text(column) == "t"; }
  template <class T>
  T number(std::string_view column) const {
    return number_of<T>(text(column));
  }

 private:
  std::shared_ptr<const std::vector<std::string>> names_;
  std::vector<std::string> values_;
};

class Session {
 public:
  enum class Mode : uint8_t { kQueries, kReplication };
  // Takes a line of a COPY, which it may overwrite.
  using LineReader = std::function<void(std::span<char>)>;

  // kInvalidConfig for a wrong URL, kAuthenticate if the server refuses the user, and otherwise kNetwork.
  // It connects to the first host of the URL that is a primary.
  static Result<Session> open(const SourceOptions& options);
  // Connects to the same host again. The new session prints values as this one does.
  Result<Session> open_another(Mode mode);
  int major_version() const;

  // Runs statements as one transaction, and returns all their rows. Fails with kInvalidConfig for a missing
  // privilege, and otherwise with kNetwork. After START_REPLICATION, only receive() and send() work.
  Result<std::vector<Record>> query(const std::string& sql, const LineReader& copied = nullptr);
  // The same for exactly one row.
  Result<Record> query_one(const std::string& sql);
  // These say why the last query failed: it could not get a lock, or it does not fit the catalog or the data.
  bool lock_timed_out() const { return state_ == "55P03" || state_ == "40P01"; }
  bool table_not_found() const { return state_ == "42P01" || state_ == "3F000"; }
  bool operator_not_found() const { return state_ == "42883"; }
  bool value_was_invalid() const { return state_.starts_with("22") || state_.starts_with("23"); }
  bool query_was_invalid() const {
    return state_.starts_with("42") || value_was_invalid() || table_not_found();
  }

  // Starts a COPY of a query's rows, after which only next_line() works.
  Status start_copy(const std::string& query);
  // Returns a line that is valid until the next call, or an empty one after the last.
  Result<std::span<char>> next_line();

  // Returns the next message of the replication stream, which is valid until the next call, or an empty one.
  Result<ByteView> receive(Millis wait);
  Status send(ByteView message);

 private:
  Session();
  static Result<Session> connect(model::Properties parameters);
  Result<bool> read_input(Millis wait);
  Status await_input();
  int next_copy_data();
  Result<std::span<char>> read_line();
  Status read_copy(const LineReader& copied);
  // Without a reader, it returns at the start of a COPY.
  Result<std::vector<Record>> read_results(const LineReader& copied);
  Error connection_error() const;

  model::Properties parameters_;
  std::unique_ptr<pg_conn, void (*)(pg_conn*)> connection_;
  std::unique_ptr<char, void (*)(void*)> message_;
  std::string state_;  // the SQLSTATE of the last query
};

// Returns a position after every commit so far, up to which the WAL is flushed. With synchronous_commit=off a
// query can see a commit that a crash would undo, so rows that were read need this call before they are used.
Result<LogPosition> flush_wal(Session& session);

}  // namespace strom::ingest::postgres
