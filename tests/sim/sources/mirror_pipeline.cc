#include "tests/sim/sources/mirror_pipeline.h"

#include "client/promotion.h"

namespace strom::sim {

using namespace std::chrono_literals;

MirrorPipeline::MirrorPipeline(SourceWorld& world, model::TablePath target, bool of_topics)
    : w_(world), target_(std::move(target)) {
  model::Pipeline pipeline{.name = mark_.pipeline,
                           .from = of_topics ? "kafka://source:9092" : "fluss://source:9123",
                           .include = {of_topics ? ".*" : "*.*"},
                           .id = mark_.id,
                           .first_source_id = model::kSourceIdsPerPipeline,
                           .revision = 1,
                           .paused = true};
  pipeline.settings.set(model::pipeline_setting::kMode, "mirror");
  checkpoint_.tables.push_back({of_topics ? target_.table : target_.to_string(), target_.to_string()});
  store(model::kPipelinesNode, pipeline.to_json());
  store(model::kPipelineCheckpointsNode, checkpoint_.to_json());
  w_.cluster.coordinator().stop().value();
  w_.cluster.coordinator().start().value();
  w_.world.run_for(3s);
  w_.settle();
}

void MirrorPipeline::store(std::string_view parent, const std::string& json) {
  const auto operation = metastore::Operation::put(fmt::format("{}/{}", parent, mark_.pipeline),
                                                   Buffer(json.begin(), json.end()));
  const server::Services& services = w_.cluster.tablet_server(0).server().services();
  const auto commit = [operation](server::Home& home) { return home.metastore.commit({operation}); };
  STROM_CHECK(run(w_.world, services.loop(), services.home(commit)).value().committed());
}

model::TableInfo MirrorPipeline::create_target(model::TableDescriptor descriptor) {
  descriptor.properties.set(model::kMirrorKey, mark_.to_string());
  client::Admin admin(w_.connection());
  w_.run(admin.create_database(target_.database, {}, client::IfExists::kIgnore, w_.until())).value();
  w_.run(admin.create_table(target_, descriptor, client::IfExists::kFail, w_.until())).value();
  return w_.run(admin.table(target_, w_.until())).value();
}

void MirrorPipeline::set_source_starts(model::TableId target, std::vector<model::Offset> starts) {
  checkpoint_.topic_offsets[target] = std::move(starts);
  store(model::kPipelineCheckpointsNode, checkpoint_.to_json());
  w_.world.run_for(11s);
}

model::ShardOffsets MirrorPipeline::promote() {
  const model::PromotionRequest request{.pipeline = mark_.pipeline, .all = true, .force = true};
  for (int attempt = 0;; ++attempt) {
    const model::PromotionResult result =
        w_.run(client::promote(w_.connection(), request, w_.until())).value();
    if (result.confirmed) return result.targets.at(0).promotion.value().final_offsets;
    STROM_CHECK(attempt < 100, "{} is not promoted; seed {}", target_, w_.world.seed());
    w_.world.run_for(200ms);
  }
}

}  // namespace strom::sim
