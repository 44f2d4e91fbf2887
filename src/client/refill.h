// Refill: one INSERT OVERWRITE, TRUNCATE or undo of one, which the servers carry out (model/refill.h), or the
// switch to another table.
//     Refill refill(connection, table, partitions, true);
//     if (STROM_CO_TRY(co_await refill.begin(until)).empty()) {
//       write and flush the new rows to refill.successor();
//       auto report = co_await refill.finish(patience, stop);
//     }
//     co_await refill.leave(until);
// Lives on: the connection's loop. Protocol: docs/formats/rpc.md. Fluss has no counterpart.
#pragma once

#include "async/scope.h"
#include "client/replacements.h"

namespace strom::client {

struct RefillReport {
  enum class Step : uint8_t {
    kBuilding,  // The table has its old rows.
    kCopying,   // The servers will give it the new ones.
    kFilled,    // Only the commit to the lake is left.
    kDone,
  };
  Step step = Step::kBuilding;
  int64_t progress = 0;
  std::string error = {};     // why the servers do not advance
  std::string obstacle = {};  // Unless it is empty, there will be no decision.
  std::string warning = {};
  std::optional<Replacement> record = std::nullopt;
};

class Refill {
 public:
  // Without `with_rows`, it only removes rows. The connection outlives it.
  Refill(Connection& connection, model::TableInfo table, model::PartitionSpec partitions, bool with_rows);
  // Replaces the table itself, by one that is created as Admin::create_table_with_defaults() would.
  Refill(Connection& connection, model::TableInfo table, model::TableDescriptor successor);
  // Follows an undo that has been decided.
  Refill(Connection& connection, model::TableInfo table, const Replacement& undo);

  // Returns why the servers cannot carry it out, or an empty string.
  async::Task<Result<std::string>> begin(async::Deadline deadline);

  // These require that begin() has found no obstacle.
  model::ReplacementId id() const { return id_.value(); }
  model::TablePath successor() const { return model::successor_path(table_.path, id().value); }
  // Decides, and waits until the step is kDone, kFilled with an error, or kBuilding with an obstacle. It
  // fails if the servers make no progress for `patience`. `stop` may be null.
  async::Task<Result<RefillReport>> finish(async::Duration patience, async::StopSource* stop);
  // It must follow such a begin(). Afterwards an undecided refill never happens, and no other overwrites a
  // later write.
  async::Task<Result<RefillReport>> leave(async::Deadline deadline);

 private:
  template <class Action>
  async::Task<Result<RefillReport>> send(Action action, async::Deadline deadline);
  async::Task<void> keep_renewing();
  async::Task<Result<std::string>> create_successor(async::Deadline deadline);

  Connection& connection_;
  const model::TableInfo table_;
  const model::PartitionSpec partitions_;
  const bool with_rows_;
  std::optional<model::TableDescriptor> next_;  // It is set for a switch.
  std::optional<model::TableId> next_id_;
  std::optional<model::ReplacementId> id_;
  RefillReport last_;
  async::TaskScope renewals_;
};

// Returns the ID for model::rebuild_pipeline(). kUnsupportedVersion.
async::Task<Result<model::ReplacementId>> begin_rebuild(Connection& connection, model::TableInfo table,
                                                        async::Deadline deadline);
// Waits briefly for that pipeline, and switches if it has caught up. Call it until the step is kDone.
async::Task<Result<RefillReport>> advance_rebuild(Connection& connection, model::TableInfo table,
                                                  model::ReplacementId id, async::Deadline deadline);

// Returns where the rows are that a refill has replaced. kInvalidTable if no record says so.
async::Task<Result<model::RefillCut>> replacement_cut(Connection& connection, model::TableInfo table,
                                                      model::ReplacementId id, async::Deadline deadline);

}  // namespace strom::client
