// History: what a pipeline has seen of a server, by which it recognizes another server or an earlier state of
// the same. A server that is restored from a disk snapshot has its slot and its timeline, and soon passes any
// LSN again, but its transactions differ. Pure; one thread at a time.
#pragma once

#include "ingest/postgres/pgoutput.h"

namespace strom::ingest::postgres {

// "16/B374D848"
std::string lsn_text(LogPosition position);

class History {
 public:
  // Each is one word.
  struct Identity {
    std::string system;
    std::string timeline;
    std::string publication;  // changes with its options
  };

  History() = default;
  explicit History(Identity identity) : identity_(std::move(identity)) {}
  // Fails with kInvalidConfig.
  static Result<History> parse(const std::string& text);
  std::string to_text() const;

  // Records when the server was started, and returns whether that has changed.
  bool note_started(int64_t time) { return std::exchange(started_, time) != time; }
  // Records that the server's log was flushed up to here.
  void note_flushed(LogPosition position) { flushed_ = std::max(flushed_, position); }
  // The stream must start here or earlier, unless the slot has confirmed more.
  LogPosition last_commit() const { return last_commit_; }
  void start_stream(LogPosition confirmed) {
    awaits_last_commit_ = last_commit_ != 0 && confirmed <= last_commit_;
  }

  // These fail with kHistoryLost.
  Status check_server(const Identity& identity, LogPosition flushed) const;
  Status pass_begin(const Transaction& transaction);
  Status pass_boundary(LogPosition position);

 private:
  Identity identity_;
  LogPosition flushed_ = 0;
  LogPosition streamed_ = 0;  // the stream has no transaction between the last commit and this
  LogPosition last_commit_ = 0;
  int64_t last_commit_time_ = 0;
  int64_t started_ = 0;
  bool awaits_last_commit_ = false;
};

}  // namespace strom::ingest::postgres
