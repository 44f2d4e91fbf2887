// Publications: those through which a pipeline streams its tables. It changes only the pipeline's own, and
// keeps them from making writes fail. Blocking; one thread at a time.
#pragma once

#include "ingest/postgres/catalog.h"

namespace strom::ingest::postgres {

class Publications {
 public:
  Publications(Session& session, const SourceOptions& options, const Catalog& catalog)
      : session_(session), options_(options), catalog_(catalog), names_(Publication::of(options)) {}

  // Returns what keeps the publication from being created or used for the catalog's tables, or nothing.
  Result<std::string> problem();
  // Publishes those of the described tables that can start.
  Status create(const std::vector<SourceTable>& tables);
  // Creates the publication of append-only tables unless it exists.
  Status create_for_inserts();
  Status drop();
  // Undoes a change of the settings that makes the stream omit changes.
  Status restore_settings();

  // Returns false if the table's lock was not free. A table whose writes would fail stays unpublished.
  Result<bool> publish(const Relation& relation);
  Status unpublish_unselected();
  // Removes the tables whose updates and deletes PostgreSQL refuses.
  Status unpublish_blocked();

 private:
  Result<std::string> omitted_changes_problem();
  // Returns the `pubname` and `sql_name` of each table that is listed in the publication and blocked by it.
  Result<std::vector<Record>> blocked_tables();
  bool try_unpublish(const Record& table);
  // Runs statements that publish tables, but commits without those that would be blocked. Returns false if a
  // lock was not free.
  Result<bool> publish_unblocked(const std::string& statements);
  std::string create_sql(bool for_inserts, const std::string& tables, bool generated) const;

  Session& session_;
  const SourceOptions& options_;
  const Catalog& catalog_;
  const Publication names_;
};

}  // namespace strom::ingest::postgres
