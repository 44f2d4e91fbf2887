// A paused mirror in the metadata of a SourceWorld, whose targets the test writes in place of its worker.
// Used from outside of the world's loops.
#pragma once

#include "model/mirror.h"
#include "model/mirror_promotion.h"
#include "model/pipeline.h"
#include "tests/sim/sources/source_world.h"

namespace strom::sim {

class MirrorPipeline {
 public:
  // Stores the pipeline with one target, and restarts the coordinator, which then loads it.
  MirrorPipeline(SourceWorld& world, model::TablePath target, bool of_topics);

  // What its writers send.
  uint64_t number() const { return mark_.writer(); }
  // Creates the target with the pipeline's mark.
  model::TableInfo create_target(model::TableDescriptor descriptor);
  // Stores where the source's partitions begin, and waits until the tablet servers have read that.
  void set_source_starts(model::TableId target, std::vector<model::Offset> starts);
  // Promotes the target by force, and returns the final offsets once every server knows.
  model::ShardOffsets promote();

 private:
  void store(std::string_view parent, const std::string& json);

  SourceWorld& w_;
  const model::TablePath target_;
  const model::MirrorMark mark_{"move", "0123456789abcdef"};
  model::PipelineCheckpoint checkpoint_;
};

}  // namespace strom::sim
