// WorkerCall: one request in `strom-lake query`, as its output format sees it. A format is a function that
// runs the statement and writes the result; apps/strom-lake/query_formats.cc lists them. Lives on: the
// process's main thread. docs/formats/query-process.md has the protocol.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "serve/workers/request.h"
#include "sql/sql_engine.h"

namespace strom::sql {

// Writes block while the client is slow. They are buffered, and flushed when the format returns, also if it
// returns an error.
class WorkerOutput {
 public:
  virtual ~WorkerOutput() = default;

  // Appends to the kData frames. A frame may end anywhere in `bytes`.
  virtual Status write(std::string_view bytes) = 0;
  // The same, but the bytes stay in one frame, which may hold other whole messages too. It is kQueryInvalid
  // if they exceed 64 MiB.
  virtual Status write_message(std::string_view bytes) = 0;
  // Sends one kHead frame, after the data so far.
  virtual Status write_head(std::string_view bytes) = 0;
  // Sends what is buffered, which otherwise happens every 64 KiB.
  virtual Status flush() = 0;
  // The parent reads it with WorkerQuery::trailer(), also after an error: a row count, or a SQLSTATE.
  virtual void set_trailer(std::string bytes) = 0;
  // The statement's warnings so far, which have been sent as kWarning frames.
  virtual std::vector<std::string> warnings() const = 0;
};

struct WorkerCall {
  const serve::WorkerRequest& request;
  const std::string& parameters;  // The bytes that the parent has passed to submit().
  // A sandbox with the request's database and time zone, and without any state of earlier requests.
  SqlEngine& engine;
  const scan::Source& source;  // Its warn() reaches the client as a kWarning frame.
  WorkerOutput& out;
  std::function<void()> begin_write;                   // single_statement() calls it.
  std::function<Status()> check_stopped;               // It fails once a write has been told to stop.
  const std::atomic<int64_t>* acknowledged = nullptr;  // The rows that the request has written so far.
};

// The error has a code of query_errors.h. The worker enforces the time and memory limits, and sends the
// error.
using WorkerFormat = Status (*)(WorkerCall& call);

// Returns the request's only statement without its semicolon, or kQueryInvalid. If the request may write and
// the statement does, a limit or a cancellation from now on lets it report its acknowledged rows.
Result<std::string> single_statement(WorkerCall& call);

}  // namespace strom::sql
