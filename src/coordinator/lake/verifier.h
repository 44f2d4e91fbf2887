// LakeVerifier: looks at lake tables and checks their lineage, whoever tiers them. Nothing that only the lake
// would then hold is deleted before a verification (LAKE-12). Lives on: the coordinator's loop. Rationale:
// docs/decisions/0038-lake-lineage.md.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "async/scope.h"
#include "async/turns.h"
#include "coordinator/lake/ports.h"
#include "coordinator/lake/registry.h"
#include "coordinator/lake/schedule.h"

namespace strom::coordinator {

// Why a table's lake is not verified.
struct LakeDoubt {
  std::string reason;
  bool has_diverged = false;  // for certain: the lake is not merely unreachable, or without its history
};

class LakeVerifier {
 public:
  enum class Depth : uint8_t {
    kMetadata,
    kFiles,  // also checks that the snapshot's files exist
  };

  // All outlive it. `port` may be null.
  LakeVerifier(Coordinator& coordinator, LakeRegistry& registry, const TieringSchedule& schedule,
               LakePort* port, async::TaskScope& scope);

  // Verifies every table once, then those that no Strom worker vouches for, until the scope stops.
  async::Task<void> run();
  // Returns when every table has had its first verification, or at the deadline.
  async::Task<void> await_first_pass(async::Deadline deadline);

  // The outcome of a look that begins after this call.
  async::Task<Status> verify(TableId table, Depth depth);
  // A Strom worker checks the lineage in each round.
  void note_round(TableId table, bool succeeded);
  // Null while the last verification succeeded.
  const LakeDoubt* doubt(TableId table) const;

 private:
  struct Check {
    uint64_t began = 0;  // the value of requests_ when the last look began
    Depth depth = Depth::kMetadata;
    Status outcome;
    std::optional<LakeDoubt> doubt;
    int32_t failures = 0;
    bool has_seen_lake = false;
    async::Instant due;
  };
  struct Finding {
    model::LakeLineage lineage = model::LakeLineage::kRegistered;
    Status outcome;
  };

  async::Task<Result<Finding>> look(TableId table, Depth depth, int32_t attempts);
  async::Task<void> settle_hold(TableId table, const Finding& finding, bool is_first);
  void conclude(TableId table, const Result<Finding>& finding);
  async::Instant next_routine_check(TableId table) const;

  Coordinator& coordinator_;
  LakeRegistry& registry_;
  const TieringSchedule& schedule_;
  LakePort* const port_;
  async::TaskScope& scope_;
  std::map<TableId, Check> checks_;
  std::deque<async::Turns> lanes_;  // each runs one child process at a time
  uint64_t requests_ = 0;
  bool passed_once_ = false;
  async::WaitList passed_;
};

}  // namespace strom::coordinator
