// Queries: what a session needs of the cluster. ClusterQueries implements it, and tests have their own. Lives
// on: the port's loop.
#pragma once

#include "async/deadline.h"
#include "pg/message_stream.h"
#include "pg/settings.h"
#include "pg/statement.h"
#include "pg/transaction.h"

namespace strom::pg {

// The work on one statement in one message.
struct QueryCall {
  MessageStream& stream;
  SharedSettings settings;
  async::Deadline deadline;  // It has the stop source of a CancelRequest.
  const Transaction& transaction;

  void warn(std::string_view sqlstate, std::string message) const;
  // The error for a statement that was cancelled, or is past its deadline.
  Failure interruption() const;
};

pgwire::Diagnostic statement_timed_out();

// One call at a time.
class Queries {
 public:
  virtual ~Queries() = default;

  // Returns false once the session's user was dropped.
  virtual bool has_account() = 0;
  // Sets the statement's `types` and `fields`.
  virtual async::Task<Failure> describe(Statement& statement, const QueryCall& call) = 0;
  // Returns when the portal has its fields, or is complete with a failure.
  virtual async::Task<void> start(Portal& portal, const QueryCall& call) = 0;
  // Makes progress on a portal that is not complete. It may add no row.
  virtual async::Task<void> fetch(Portal& portal, const QueryCall& call) = 0;
};

}  // namespace strom::pg
