// Dependencies: the foreign keys, views and triggers through which a change can reach other tables. They are
// read when they are first needed, and cached until the next DDL. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/cascades.h"
#include "ingest/mysql/connection.h"

namespace strom::ingest::mysql {

// See Catalog for the calls that it forwards.
class Dependencies {
 public:
  // `scope` is a condition on TABLE_SCHEMA for the pipeline's databases.
  Dependencies(Connection& connection, Catalog& catalog, std::string scope)
      : connection_(connection), catalog_(catalog), scope_(std::move(scope)) {}

  Result<std::span<const ForeignKey>> cascading_keys(const SourceName& parent);
  Result<TableTraits> traits(const SourceName& name);
  LogPosition read_at() const { return read_at_; }
  void forget(const std::vector<SourceName>& tables);

  // Returns the actions of a table's own foreign keys by name, or none if the user cannot read them.
  Result<std::map<std::string, ForeignKeyActions>> actions_of(const SourceName& child);
  // Returns a table that cascades into a selected one, and whose own foreign keys the user cannot read.
  Result<std::optional<SourceName>> hidden_parent();

 private:
  using Constraints = std::map<std::pair<SourceName, std::string>, ForeignKey>;  // by child and name
  struct Cache {
    bool has_keys = false;
    std::map<SourceName, Constraints> constraints;  // by parent, without their actions
    std::set<SourceName> listed;                    // the tables with any visible key
    std::map<SourceName, std::vector<ForeignKey>> cascading;
    std::map<SourceName, std::map<std::string, ForeignKeyActions>> actions;
    std::map<SourceName, TableTraits> traits;
    std::optional<SourceName> hidden_parent;
  };

  Status await_ddl();
  Status load_keys();
  Status read_keys(const std::string& condition);
  Result<bool> is_hidden(const SourceName& name);
  Result<bool> sees_triggers(const SourceName& name);

  Connection& connection_;
  Catalog& catalog_;
  std::string scope_;
  std::optional<SourceName> last_defined_;
  Cache cache_;
  LogPosition read_at_ = 0;
};

}  // namespace strom::ingest::mysql
