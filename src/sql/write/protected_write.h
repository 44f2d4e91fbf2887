// ProtectedWrite: an INSERT OVERWRITE, a TRUNCATE or a CREATE OR REPLACE that the servers carry out, so that
// it is all or nothing and can be undone. Lives on: the engine's thread. Errors have the codes of
// query_errors.h. Rationale: docs/decisions/0121-refills.md.
#pragma once

#include "client/refill.h"
#include "sql/write/staged_write.h"

namespace strom::sql {

class ProtectedWrite {
 public:
  // The references outlive it. Without `with_rows`, it only removes rows.
  ProtectedWrite(const WriteControl& control, const model::TableInfo& table, model::PartitionSpec partitions,
                 bool with_rows);
  // It replaces the table itself.
  ProtectedWrite(const WriteControl& control, const model::TableInfo& table,
                 model::TableDescriptor successor);

  // Both return nothing, and have changed nothing, if there is an obstacle.
  // Returns the number of new rows.
  Result<std::optional<int64_t>> overwrite(StagedWrite& write, const WritePlan& plan);
  // Returns the number of rows that the servers had, which is negative if it is unknown.
  Result<std::optional<int64_t>> truncate();
  // Says that the statement goes on without protection. `consequence` follows the reason.
  void warn_of_obstacle(std::string_view consequence) const;

  // These are the steps of a replacement. begin() returns false if there is an obstacle.
  Result<bool> begin();
  model::TablePath successor() const { return refill_.successor(); }
  // It follows a successful begin() exactly once, and decides unless the successor's rows have failed.
  Status end(const Status& filled);

 private:
  Result<int64_t> fill_successor(StagedWrite& write, const WritePlan& plan);
  Result<client::RefillReport> finish();
  // It follows a successful begin() exactly once.
  Result<client::RefillReport> conclude(Result<client::RefillReport> finished);

  const WriteControl& control_;
  const model::TableInfo& table_;
  client::Refill refill_;
  std::string obstacle_;
  bool is_switch_ = false;
  bool has_asked_to_decide_ = false;
};

}  // namespace strom::sql
