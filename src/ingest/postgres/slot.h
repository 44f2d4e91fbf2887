// Slot: a pipeline's replication slot and publication, and what the server needs for them. Blocking; one
// thread at a time.
#pragma once

#include "ingest/postgres/catalog.h"
#include "ingest/postgres/history.h"

namespace strom::ingest::postgres {

class Slot {
 public:
  Slot(Session& session, const SourceOptions& options)
      : session_(session),
        options_(options),
        name_(options.pipeline.slot_name()),
        publication_(Publication::of(options)) {}

  // Returns the missing settings and privileges.
  Result<std::vector<std::string>> check();
  Result<LogRetention> retention();
  Result<History::Identity> identify();

  // Replaces both, and publishes the tables that have no problem. It waits for running transactions.
  Status create(const Catalog& catalog);
  Status drop();
  // Drops the slot once calls have found it unused for some seconds. If this cluster is a copy of another, or
  // this worker was replaced, the slot has another reader.
  Status drop_if_abandoned();
  // kHistoryLost if the slot is in another database of the server.
  Status check_database();
  // Returns false if the table's lock was not free. A table whose writes would fail stays unpublished.
  Result<bool> publish(const Relation& relation);
  Status unpublish_unselected();
  // Removes the tables whose updates and deletes it makes fail from the pipeline's own publication.
  Status unpublish_blocked();

  // kHistoryLost if the slot is missing or invalidated.
  Result<LogPosition> confirmed();
  // Takes the slot from an earlier worker, and streams from `from` or from confirmed(), whichever is later.
  Result<Session> start_stream(LogPosition from);

 private:
  Status check_publication(const Record& server, std::vector<std::string>& problems);
  Status release();
  // Returns the `sql_name` of each table that is listed in the publication and blocked by it.
  Result<std::vector<Record>> blocked_tables();
  std::string unpublish_sql(const Record& table) const;
  bool try_unpublish(const Record& table);
  // Runs statements that publish tables, but commits without those that would be blocked. Returns false if a
  // lock was not free.
  Result<bool> publish_unblocked(const std::string& statements);

  Session& session_;
  const SourceOptions& options_;
  const std::string name_;
  const Publication publication_;
  std::string idle_position_;  // of the slot when it was found unused, or empty
  std::chrono::steady_clock::time_point idle_since_;
};

}  // namespace strom::ingest::postgres
