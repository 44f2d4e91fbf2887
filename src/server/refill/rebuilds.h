// Rebuilds: the active coordinator's work for `strom table rebuild`. It switches once the table's mirror has
// all rows, and ends the rebuilds that can no longer finish. Lives on: the home shard, for one term.
// Rationale: docs/decisions/0122-switches.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <memory>

#include "coordinator/ingest/pipelines.h"
#include "server/coordinator/replacements.h"
#include "server/refill/successor_checks.h"

namespace strom::server {

class Rebuilds {
 public:
  struct Surroundings {
    coordinator::Coordinator& coordinator;
    coordinator::Pipelines& pipelines;
    DroppedTables& dropped;
    Replacements& replacements;
    ServerChannels channels;
  };
  // All references outlive it.
  Rebuilds(const Services& home, Surroundings around);
  // It is called once the coordinator has started.
  void start() { scope_.spawn(keep_watching()); }
  async::Task<void> stop() { return scope_.stop(); }

  // Waits briefly for the mirror, and switches if that has caught up. The client asks until the step is DONE.
  async::Task<Result<proto::RefillResponse>> advance(model::TablePath path, model::TableId table,
                                                     model::ReplacementId id, std::string client);

 private:
  // What this term knows of one rebuild.
  struct Attempt {
    async::Instant asked;
    model::PipelineSync sync = {};
    async::Instant sync_began = {};
    std::optional<BackupUploads> uploads = std::nullopt;
    async::Duration shortest_sync = async::Duration::max();
    bool is_stuck = false;  // The last sync was slow, and no faster than an earlier one.
    bool is_busy = false;
  };

  std::shared_ptr<Attempt> attempt_of(const std::string& pipeline);
  async::Task<Result<bool>> is_close_behind(model::TablePath path, std::string pipeline, Attempt& attempt);
  async::Task<Status> seal_and_switch(coordinator::SwitchTable event, std::string pipeline,
                                      std::string client);
  async::Task<Status> await_last_rows(model::TablePath path, std::string pipeline);
  async::Task<void> drop_pipeline(std::string name);
  async::Task<bool> tend();
  async::Task<void> keep_watching();

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  const coordinator::State& state_;
  coordinator::Pipelines& pipelines_;
  DroppedTables& dropped_;
  Replacements& replacements_;
  async::TaskScope scope_;
  const RefillSite site_;
  std::map<std::string, std::shared_ptr<Attempt>> attempts_;  // by the pipeline's name
};

}  // namespace strom::server
