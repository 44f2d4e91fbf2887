// The offsets in a pipeline's checkpoint reach the retention rule of every replica of a topic.
#include <gtest/gtest.h>

#include "model/pipeline.h"
#include "model/topic.h"
#include "tests/sim/sources/source_world.h"

namespace strom::sim {
namespace {

void expect_topic_kept_from(SourceWorld& w, model::TableBucket bucket, int64_t offset) {
  w.world.run_for(std::chrono::seconds(11));
  const auto read = [bucket](server::TabletShard& shard) {
    return shard.replicas.find(bucket).value()->retention(model::Timestamp(0)).lake_end;
  };
  for (int32_t id = 0; id < w.shape.servers; ++id) {
    const server::Services& services = w.cluster.tablet_server(id).server().services();
    EXPECT_EQ(
        run(w.world, services.loop(), services.tablet(services.owner(bucket), read, model::Offset(-1))).value,
        offset);
  }
}

void commit_metadata(SourceWorld& w, const metastore::Operation& operation) {
  const server::Services& services = w.cluster.tablet_server(0).server().services();
  const auto commit = [operation](server::Home& home) { return home.metastore.commit({operation}); };
  EXPECT_TRUE(run(w.world, services.loop(), services.home(commit)).value().committed());
}

TEST(SourceRetention, LeadersAndFollowersKeepATopicFromItsCheckpoint) {
  SourceWorld w(1, {.servers = 2});
  client::Admin admin(w.connection());
  const model::TablePath topic{"kafka", "events"};
  w.run(admin.create_database(topic.database, {}, client::IfExists::kFail, w.until())).value();
  w.run(admin.create_table(topic, model::topic_descriptor(topic.table), client::IfExists::kFail, w.until()))
      .value();
  const model::TableBucket bucket{w.run(admin.table(topic, w.until())).value().table_id, std::nullopt,
                                  model::BucketId(0)};
  const std::string node = fmt::format("{}/shop", model::kPipelineCheckpointsNode);
  const std::string json =
      model::PipelineCheckpoint{.topic_offsets = {{bucket.table, {model::Offset(42)}}}}.to_json();

  commit_metadata(w, metastore::Operation::put(node, Buffer(json.begin(), json.end())));
  expect_topic_kept_from(w, bucket, 42);
  commit_metadata(w, metastore::Operation::put(node, Buffer(3, '?')));
  expect_topic_kept_from(w, bucket, 0);
  commit_metadata(w, metastore::Operation::remove(node));
  expect_topic_kept_from(w, bucket, INT64_MAX);
}

}  // namespace
}  // namespace strom::sim
