#include "coordinator/ingest/store.h"

#include "coordinator/read_nodes.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Operation;

namespace {

// Source IDs have 28 bits, and the first block is not used.
constexpr uint64_t kSourceIdBlocks = (1 << 28) / model::kSourceIdsPerPipeline - 1;

std::string pipeline_node(std::string_view name) { return fmt::format("{}/{}", model::kPipelinesNode, name); }

std::string checkpoint_node(std::string_view name) {
  return fmt::format("{}/{}", model::kPipelineCheckpointsNode, name);
}

std::string promotions_node(std::string_view name) {
  return fmt::format("{}/{}", model::kPromotionsNode, name);
}

Error superseded() {
  return make_error(ErrorCode::kNotCoordinatorLeader, "another coordinator has become active; retry");
}

Result<Operation> checkpoint_write(const std::string& name, const model::PipelineCheckpoint& checkpoint) {
  const std::string json = checkpoint.to_json();
  if (json.size() <= model::kMaxPipelineCheckpointBytes &&
      checkpoint.tables.size() <= model::kMaxPipelineTables)
    return Operation::put(checkpoint_node(name), to_buffer(json));
  return make_error(
      ErrorCode::kRecordTooLarge,
      "the checkpoint of pipeline {} has {} tables and {} bytes, the limits are {} and {}; split "
      "the tables among several pipelines",
      name, checkpoint.tables.size(), json.size(), model::kMaxPipelineTables,
      model::kMaxPipelineCheckpointBytes);
}

Task<Result<StoredPipeline>> read_pipeline(metastore::Metastore& store, std::string name) {
  StoredPipeline stored;
  const std::string definition = STROM_CO_TRY(co_await read_node(store, pipeline_node(name)));
  stored.pipeline = STROM_CO_TRY(model::Pipeline::parse_json(definition));
  STROM_CO_TRY(model::SourceUrl::parse(stored.pipeline.from));
  // A backup that ran during the pipeline's creation may lack the checkpoint.
  const std::string checkpoint = STROM_CO_TRY(co_await read_node(store, checkpoint_node(name)));
  if (!checkpoint.empty())
    stored.checkpoint = STROM_CO_TRY(model::PipelineCheckpoint::parse_json(checkpoint));
  if (!stored.pipeline.mirrors()) co_return stored;
  const auto tables = STROM_CO_TRY(co_await store.children(promotions_node(name)));
  for (const std::string& table : tables) {
    const std::string promotion = STROM_CO_TRY(co_await read_node(store, promotion_node(name, table)));
    stored.promotions[table] = STROM_CO_TRY(model::Promotion::parse_json(promotion));
  }
  co_return stored;
}

}  // namespace

std::string promotion_node(std::string_view pipeline, std::string_view table) {
  return fmt::format("{}/{}", promotions_node(pipeline), table);
}

Task<Result<std::vector<StoredPipeline>>> PipelineStore::load() {
  metastore::Metastore& store = coordinator_.store();
  const std::string epoch_path(model::node_paths::kCoordinatorEpoch);
  const auto epoch = STROM_CO_TRY(co_await store.get(epoch_path));
  if (!epoch || as_text(epoch->data) != model::encode_coordinator_epoch(coordinator_.state().epoch))
    co_return superseded();
  fence_ = Operation::check(epoch_path, epoch->version);
  if (const auto counter = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kPipelineCounter))))
    counter_ = STROM_CO_TRY(model::decode_counter(counter->data));
  std::vector<StoredPipeline> all;
  const auto names = STROM_CO_TRY(co_await store.children(std::string(model::kPipelinesNode)));
  for (const std::string& name : names) {
    auto stored = co_await read_pipeline(store, name);
    if (!stored.ok()) co_return in_context(stored.error(), "{}", pipeline_node(name));
    all.push_back(*std::move(stored));
  }
  co_return all;
}

int32_t PipelineStore::next_source_ids() {
  return static_cast<int32_t>(1 + static_cast<uint64_t>(counter_++) % kSourceIdBlocks) *
         model::kSourceIdsPerPipeline;
}

Task<Status> PipelineStore::skip_source_ids(int64_t count) {
  if (count <= counter_) co_return Status();
  counter_ = count;
  co_return co_await commit(
      {Operation::put(std::string(model::node_paths::kPipelineCounter), model::encode_counter(count))});
}

Task<Status> PipelineStore::create(const StoredPipeline& stored) {
  const model::Pipeline& pipeline = stored.pipeline;
  Operation checkpoint = STROM_CO_TRY(checkpoint_write(pipeline.name, stored.checkpoint));
  co_return co_await commit(
      {Operation::create(pipeline_node(pipeline.name), to_buffer(pipeline.to_json())), std::move(checkpoint),
       Operation::put(std::string(model::node_paths::kPipelineCounter), model::encode_counter(counter_))});
}

Task<Status> PipelineStore::put(const model::Pipeline& pipeline) {
  return commit({Operation::set(pipeline_node(pipeline.name), to_buffer(pipeline.to_json()))});
}

Task<Status> PipelineStore::put(const std::string& name, const model::PipelineCheckpoint& checkpoint) {
  Operation write = STROM_CO_TRY(checkpoint_write(name, checkpoint));
  co_return co_await commit({std::move(write)});
}

Task<Status> PipelineStore::put(const std::string& name, const std::string& table,
                                const model::Promotion& promotion) {
  return commit({Operation::put(promotion_node(name, table), to_buffer(promotion.to_json()))});
}

Task<Status> PipelineStore::remove(const model::Pipeline& pipeline) {
  const std::string& name = pipeline.name;
  std::vector<Operation> writes{Operation::remove(pipeline_node(name)),
                                Operation::remove_tree(checkpoint_node(name))};
  if (pipeline.mirrors()) writes.push_back(Operation::remove_tree(promotions_node(name)));
  return commit(std::move(writes));
}

Task<Status> PipelineStore::commit(std::vector<Operation> writes) {
  STROM_CHECK(fence_.has_value(), "the pipelines are not loaded");
  STROM_CO_TRY(coordinator_.check_leads());
  writes.insert(writes.begin(), *fence_);
  const auto outcome = co_await coordinator_.store().commit(std::move(writes));
  if (outcome.ok() && outcome->committed()) co_return Status();
  // A write that is too large, or that a full store refuses, has certainly not applied.
  if (outcome.code() != ErrorCode::kRecordTooLarge && outcome.code() != ErrorCode::kDiskWriteLocked)
    coordinator_.resign(outcome.ok() ? "the metadata store rejected a pipeline's write"
                                     : outcome.error().message);
  co_return outcome.ok() ? superseded() : outcome.error();
}

}  // namespace strom::coordinator
