// Slot: a pipeline's replication slot, and what the server needs for it. Blocking; one thread at a time.
#pragma once

#include "ingest/postgres/history.h"
#include "ingest/postgres/session.h"

namespace strom::ingest::postgres {

class Slot {
 public:
  Slot(Session& session, const SourceOptions& options)
      : session_(session), options_(options), name_(options.pipeline.slot_name()) {}

  // Returns the missing settings and privileges.
  Result<std::vector<std::string>> check();
  Result<LogRetention> retention();
  // Also finds where the server has left `known_timeline`, unless that is 0.
  Result<ServerState> inspect(uint32_t known_timeline = 0);

  // It waits for running transactions.
  Status create();
  Status drop();
  // kHistoryLost if the slot is in another database of the server.
  Status check_database();
  // Takes the slot from an earlier worker, and streams from `from` or from its confirmed position, whichever
  // is later. `with_inserts` adds the publication of append-only tables.
  Result<Session> start_stream(LogPosition from, bool with_inserts);

 private:
  Status check_standbys(std::vector<model::SourceWarning>& warnings);
  Status enable_failover(Session& replication);
  Status release();

  Session& session_;
  const SourceOptions& options_;
  const std::string name_;
};

}  // namespace strom::ingest::postgres
