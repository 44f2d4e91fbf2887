// A feature is recorded only when every server supports it, and then keeps the others from having a role.
#include "coordinator/feature_gate.h"

#include <gmock/gmock.h>

#include "coordinator/coordinator_testing.h"
#include "model/cluster_marker.h"

namespace strom::coordinator {
namespace {

class FeatureGateTest : public CoordinatorTest {
 protected:
  void put(std::string path, const std::string& document) {
    change_at_once(metastore::Operation::put(std::move(path), to_buffer(document)));
    settle();
  }
  void register_older_server(int32_t id) {
    put(model::node_paths::tablet_server(ServerId(id)),
        model::TabletServerRegistration{.life = {model::Incarnation(1), model::Incarnation(1)}}.to_json());
  }
  // The error, or "" once the feature is recorded.
  std::string pass(Instance& instance) {
    const Status passed = run(require_feature(*instance.coordinator, model::feature::kPeerIdentity));
    EXPECT_EQ(service_.tree().find("/strom/features/peer-identity") != nullptr, passed.ok());
    return passed.ok() ? "" : passed.error().message;
  }
};

TEST_F(FeatureGateTest, WaitsForOlderServersAndHoldersOfReplicas) {
  Instance one = start();
  server_up(0);
  ASSERT_TRUE(run(one.coordinator->submit(table("a"))).ok());
  server_down(0);
  register_older_server(1);
  put(model::node_paths::coordinator_id("old"),
      model::CoordinatorAddress{"old", {{"FLUSS", "standby", 9123}}}.to_json());
  EXPECT_TRUE(one.coordinator->state().servers.contains(ServerId(1)));
  EXPECT_THAT(pass(one), ::testing::AllOf(::testing::HasSubstr("start tablet server 0"),
                                          ::testing::HasSubstr("upgrade tablet server 1"),
                                          ::testing::HasSubstr("coordinator at FLUSS://standby:9123")));
  server_up(0);
  change_at_once(metastore::Operation::remove(model::node_paths::tablet_server(ServerId(1))));
  change_at_once(metastore::Operation::remove(model::node_paths::coordinator_id("old")));
  EXPECT_EQ(pass(one), "");
  server_down(0);
  EXPECT_EQ(pass(one), "");
  register_older_server(1);
  EXPECT_TRUE(one.coordinator->state().servers.empty());
  stop(one);
}

TEST_F(FeatureGateTest, KeepsTheClusterIdAndIgnoresFlussServers) {
  const std::string node(model::ClusterMarker::kNode);
  put(node, model::ClusterMarker{"own"}.to_json());
  Instance one = start();
  put(model::node_paths::tablet_server(ServerId(0)), model::TabletServerRegistration{}.to_json());
  EXPECT_TRUE(one.coordinator->state().servers.empty());
  EXPECT_EQ(pass(one), "");
  const std::string stored(as_text(service_.tree().find(node)->node.data));
  EXPECT_THAT(stored, ::testing::Not(::testing::HasSubstr("checksum")));
  EXPECT_EQ(model::ClusterMarker::parse_json(stored).value().id, "own");
  stop(one);
}

TEST_F(FeatureGateTest, ReplacedCoordinatorRecordsNothing) {
  Instance one = start();
  put(std::string(model::node_paths::kCoordinatorEpoch), "7");
  EXPECT_THAT(pass(one), ::testing::HasSubstr("another coordinator"));
  stop(one);
}

}  // namespace
}  // namespace strom::coordinator
