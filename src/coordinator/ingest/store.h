// PipelineStore: the metadata nodes of ingest pipelines. Every write is fenced by the coordinator's epoch.
// Lives on: the coordinator's loop. Format: docs/formats/pipelines.md.
#pragma once

#include "coordinator/coordinator.h"
#include "model/mirror_promotion.h"
#include "model/pipeline.h"

namespace strom::coordinator {

struct StoredPipeline {
  model::Pipeline pipeline;
  model::PipelineCheckpoint checkpoint;
  std::map<std::string, model::Promotion> promotions = {};  // of a mirror, by target
};

std::string promotion_node(std::string_view pipeline, std::string_view table);

// The caller runs one write at a time. If the outcome of a write is unknown, the coordinator resigns, so that
// its successor reads what the store holds.
class PipelineStore {
 public:
  explicit PipelineStore(Coordinator& coordinator) : coordinator_(coordinator) {}

  // Must succeed before the first write.
  async::Task<Result<std::vector<StoredPipeline>>> load();

  // Returns the first ID of the next block. A block recurs after 4,095 calls.
  int32_t next_source_ids();
  // Raises the counter of those blocks to at least `count`.
  async::Task<Status> skip_source_ids(int64_t count);
  async::Task<Status> create(const StoredPipeline& stored);
  async::Task<Status> put(const model::Pipeline& pipeline);
  // kRecordTooLarge if the checkpoint exceeds a limit.
  async::Task<Status> put(const std::string& name, const model::PipelineCheckpoint& checkpoint);
  async::Task<Status> put(const std::string& name, const std::string& table,
                          const model::Promotion& promotion);
  async::Task<Status> remove(const model::Pipeline& pipeline);

 private:
  async::Task<Status> commit(std::vector<metastore::Operation> writes);

  Coordinator& coordinator_;
  std::optional<metastore::Operation> fence_;
  int64_t counter_ = 0;
};

}  // namespace strom::coordinator
