// Prerequisites: the settings and privileges that a pipeline needs. Each problem is a text with its remedy,
// and is empty if there is none. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/binlog_files.h"

namespace strom::ingest::mysql {

class Prerequisites {
 public:
  Prerequisites(Connection& connection, const Settings& settings)
      : connection_(connection), settings_(settings) {}

  // Reads the server's settings. Must precede the other calls.
  Status load();
  Result<std::vector<std::string>> server_problems(const std::vector<SourceTable>& tables);
  std::vector<model::SourceWarning> warnings() const;
  // Returns why the binlog lacks changes of a database.
  std::string logging_problem(const std::string& database) const;
  // Returns the settings with which the binlog lacks whole rows.
  std::vector<std::string> format_problems() const;
  // Whether the user has SELECT on all columns. With a grant on the database, this takes one query for that.
  Result<bool> can_select(const SourceName& name);
  std::string missing_grant(std::string_view privileges, std::string_view object) const;

 private:
  std::string variable(const std::string& name) const;
  Result<bool> is_denied(std::string_view sql);
  Result<bool> is_stream_denied() const;
  Status add_missing_grants(const std::vector<SourceTable>& tables, std::vector<std::string>& problems);

  Connection& connection_;
  const Settings& settings_;
  std::string account_;
  std::map<std::string, std::string> variables_;
  std::map<SourceName, bool> readable_;  // A name without a table stands for its database.
  BinlogStatus binlog_;
  bool binlog_status_denied_ = false;
  bool replica_status_denied_ = false;
  bool omits_replicated_changes_ = false;
};

}  // namespace strom::ingest::mysql
