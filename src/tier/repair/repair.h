// LakeRepair: finds out why a table and its lake disagree, and makes the lake complete again in one commit.
// Blocks; any thread except a loop. Described in docs/operations/troubleshooting.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/lake.h"
#include "model/lake_rebase.h"
#include "tier/repair/comparison.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::tier {

struct RepairOptions {
  bool rebuild = false;        // see Comparison
  bool match_servers = false;  // likewise
  bool take_over = false;      // the lake table may belong to another table
  bool accept_loss = false;
  bool will_run = false;        // plan() may already stop writes
  std::string aside_directory;  // for bad rows
  Millis timeout{60'000};       // of one request to the servers
};

struct RepairPlan {
  std::string problem;     // empty if the lake table descends from the registered snapshot and is intact
  bool relocates = false;  // The table was moved or copied, and nothing else is known until it is relocated.
  bool is_shared = false;  // See LakeTableNode::is_shared.
  bool creates_table = false;
  bool restores_columns = false;
  bool lacks_later_columns = false;  // the servers were restored to before a change of columns
  bool rebuilds = false;
  bool holds_writes = false;
  std::optional<Differences> differences;  // absent until the columns are restored
  std::vector<std::string> bad_rows;

  bool is_needed() const;
  bool loses_rows() const { return !bad_rows.empty() || (differences && !differences->losses.empty()); }
};

class LakeRepair {
 public:
  // The references outlive it.
  LakeRepair(async::Runtime& runtime, client::Connection& connection, Warehouse& warehouse,
             model::TableInfo table, RepairOptions options);
  LakeRepair(const LakeRepair&) = delete;
  LakeRepair& operator=(const LakeRepair&) = delete;
  ~LakeRepair();

  // Changes nothing that any reader sees. kLakeTableAlreadyExist if the lake table belongs to another table.
  Result<RepairPlan> plan();
  // The only step of a plan with `relocates`. Plan again afterwards.
  Status relocate();
  // After plan(). Records that a shared lake table is this cluster's alone.
  Status take_over();
  // The step of a plan with `restores_columns` that must precede the comparison. Plan again afterwards.
  Status restore_columns();
  // After plan(). Returns the snapshot that it has registered. Fails without a commit if rows would be lost
  // that the options do not give up.
  Result<int64_t> run();

 private:
  template <class F>
  auto ask(F make);
  Status check_not_altered();
  Result<model::LakeRebased> rebase(bool dry_run);
  Status diagnose();
  Status register_interrupted_round();
  Status prepare_lake_table();
  Result<Differences> compare(columnar::Transaction* transaction, bool probe);
  Status check_unchanged(const std::vector<SourceBucket>& restarted) const;
  Result<int64_t> commit();
  Status keep_paused();
  Status create_partitions();
  Status restart_logs(const std::vector<SourceBucket>& buckets);

  async::Runtime& runtime_;
  client::Connection& connection_;
  client::LakeClient coordinator_;
  Warehouse& warehouse_;
  const model::TableInfo table_;
  const RepairOptions options_;
  const TableReader reader_;
  BadRows bad_rows_;
  model::LakeRecord record_;
  SightedTable sighted_;
  model::LakeLineage lineage_ = model::LakeLineage::kRegistered;
  bool rebuild_;
  std::optional<bool> was_held_;    // before this repair
  bool will_restart_logs_ = false;  // by the plan
  bool holds_writes_ = false;
  size_t planned_losses_ = 0;
  std::vector<std::string> missing_partitions_;
  std::optional<int64_t> paused_at_ns_;
};

}  // namespace strom::tier
