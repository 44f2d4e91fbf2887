// WriteControl: how a write calls the cluster, is cancelled and reports its progress. Calls block; any thread
// except the connection's loop.
#pragma once

#include <atomic>
#include <functional>

#include "scan/source.h"

namespace strom::sql {

struct WriteControl {
  using Call = std::function<async::Task<Status>(async::Deadline)>;

  const scan::Source& source;
  const std::atomic<bool>* cancelled = nullptr;
  std::atomic<int64_t>* acknowledged = nullptr;  // Rows are added as the servers acknowledge them.

  // Fails with kQueryInterrupted once `cancelled` is set.
  Status check_running() const;
  // Runs the task on the connection's loop. Its deadline is the source's timeout, or `grace` after
  // `cancelled` is set. Errors have the codes of query_errors.h.
  Status run(const Call& call, Millis grace = Millis(0)) const;
};

// Gives an error of the cluster a code of query_errors.h: kQueryInvalid if a repetition would fail too.
Error write_failure(const Error& error);

}  // namespace strom::sql
