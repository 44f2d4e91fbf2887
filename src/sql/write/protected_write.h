// ProtectedWrite: an INSERT OVERWRITE or a TRUNCATE that the servers carry out, so that it is all or nothing
// and can be undone. Lives on: the engine's thread. Errors have the codes of query_errors.h. Rationale:
// docs/decisions/0121-refills.md.
#pragma once

#include "client/refill.h"
#include "sql/write/staged_write.h"

namespace strom::sql {

class ProtectedWrite {
 public:
  // The references outlive it. Without `with_rows`, it only removes rows.
  ProtectedWrite(const WriteControl& control, const model::TableInfo& table, model::PartitionSpec partitions,
                 bool with_rows);

  // Both return nothing, and have changed nothing, if there is an obstacle.
  // Returns the number of new rows.
  Result<std::optional<int64_t>> overwrite(StagedWrite& write, const WritePlan& plan);
  // Returns the number of rows that the servers had, which is negative if it is unknown.
  Result<std::optional<int64_t>> truncate();
  // Says that the statement goes on without protection. `consequence` follows the reason.
  void warn_of_obstacle(std::string_view consequence) const;

 private:
  Result<bool> begin();
  Result<int64_t> fill_successor(StagedWrite& write, const WritePlan& plan);
  Result<client::RefillReport> finish();
  // It follows a successful begin() exactly once.
  Result<client::RefillReport> conclude(Result<client::RefillReport> finished);

  const WriteControl& control_;
  const model::TableInfo& table_;
  client::Refill refill_;
  std::string obstacle_;
  bool has_asked_to_decide_ = false;
};

}  // namespace strom::sql
