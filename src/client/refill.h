// Refill: one INSERT OVERWRITE, TRUNCATE or undo of one, which the servers carry out (model/refill.h).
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
  // It must follow a begin(). Afterwards an undecided refill never happens, and no other overwrites a later
  // write.
  async::Task<Result<RefillReport>> leave(async::Deadline deadline);

 private:
  template <class Action>
  async::Task<Result<RefillReport>> send(Action action, async::Deadline deadline);
  async::Task<void> keep_renewing();

  Connection& connection_;
  const model::TableInfo table_;
  const model::PartitionSpec partitions_;
  const bool with_rows_;
  std::optional<model::ReplacementId> id_;
  RefillReport last_;
  async::TaskScope renewals_;
};

// Returns where the rows are that a refill has replaced. kInvalidTable if no record says so.
async::Task<Result<model::RefillCut>> replacement_cut(Connection& connection, model::TableInfo table,
                                                      model::ReplacementId id, async::Deadline deadline);

}  // namespace strom::client
