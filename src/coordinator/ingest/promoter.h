// Promoter: the coordinator's side of one request for a promotion. All lasting state is in the catalog, the
// store and the MirrorState, so any request continues the work of an earlier one. Lives on: the coordinator's
// loop. Rationale: docs/decisions/0109-mirrors-and-promotion.md. Fluss has no counterpart.
#pragma once

#include <string>
#include <vector>

#include "coordinator/ingest/runner.h"
#include "model/promotion_request.h"

namespace strom::coordinator {

class Promoter {
 public:
  // All outlive it. Writers of the store hold a turn of `writes`.
  Promoter(const IngestContext& context, PipelineStore& store, async::Turns& writes, PipelineRunner& runner,
           async::TaskScope& scope)
      : context_(context), store_(store), writes_(writes), runner_(runner), scope_(scope) {}

  // See client::promote().
  async::Task<Result<model::PromotionResult>> run(model::PromotionRequest request);
  // Promotes these targets without their source. One whose leaders do not tell their ends stays sealed.
  async::Task<Status> force(std::vector<std::string> tables);

 private:
  using Targets = std::vector<model::PipelineTable>;

  Result<Targets> chosen_targets(const model::PromotionRequest& request) const;
  model::TargetOutcome assess(const model::PipelineTable& target, const model::PipelineStatus& status);
  model::PromotionResult assess_all(const Targets& targets);
  model::PromotionResult stored_result(const Targets& targets) const;
  async::Task<Result<model::PromotionResult>> await_worker(Targets targets);
  async::Task<Result<model::PromotionResult>> accept_late(Targets targets);
  async::Task<Status> seal(std::vector<std::string> tables);
  async::Task<Promotions> forced_promotions(std::vector<std::string> tables);
  // The caller holds a turn of writes_.
  async::Task<Status> commit(Promotions promotions);
  async::Task<Status> commit_marked(std::string table, model::Promotion promotion);
  // Returns whether every live server has the current catalog.
  async::Task<Result<bool>> announce(std::vector<std::string> tables);

  const State& state() const { return context_.coordinator.state(); }
  const model::Pipeline& pipeline() const { return runner_.pipeline(); }
  MirrorState& mirror() const { return runner_.mirror(); }

  const IngestContext& context_;
  PipelineStore& store_;
  async::Turns& writes_;
  PipelineRunner& runner_;
  async::TaskScope& scope_;
};

}  // namespace strom::coordinator
