// Seeded properties of the pure parts of a restore: archives, reassignment and the first election.
#include <algorithm>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/contains.h"
#include "coordinator/restore_election.h"
#include "model/features.h"
#include "model/mirror.h"
#include "model/topic_options.h"
#include "server/backup/restore_tables.h"

namespace strom::server::backup {
namespace {

using model::ServerId;

std::vector<ServerId> some_servers(std::mt19937& random) {
  std::vector<ServerId> servers;
  servers.reserve(6);
  for (int32_t id = 0; id < 6; ++id) servers.emplace_back(id);
  std::ranges::shuffle(servers, random);
  servers.resize(1 + random() % 4);
  return servers;
}

TEST(BackupArchive, RoundTripsAndRejectsEveryDamage) {
  for (uint32_t seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    Nodes nodes;
    for (size_t i = random() % 6; i > 0; --i)
      nodes[fmt::format("/{}/{}", random() % 3, random() % 20)].assign(random() % 9,
                                                                       static_cast<char>(random()));
    Buffer bytes = encode_archive(nodes);
    EXPECT_EQ(parse_archive(bytes).value(), nodes);
    for (size_t at = 0; at < bytes.size(); ++at) {
      EXPECT_FALSE(parse_archive(ByteView(bytes).first(at)).ok());
      const auto bit = static_cast<uint8_t>(1U << (random() % 8));
      bytes[at] ^= bit;
      EXPECT_FALSE(parse_archive(bytes).ok());
      bytes[at] ^= bit;
    }
  }
  EXPECT_FALSE(parse_archive(encode_archive({{"/a//b", ""}})).ok());
}

TEST(BackupArchive, ASubtreeExcludesSiblingsWithItsPrefix) {
  Nodes nodes{{"/t", "1"}, {"/t-2", "2"}, {"/t/x", "3"}, {"/t0", "4"}};
  EXPECT_EQ(subtree(nodes, "/t"), (Nodes{{"/t", "1"}, {"/t/x", "3"}}));
  erase_subtree(nodes, "/t");
  EXPECT_EQ(nodes, (Nodes{{"/t-2", "2"}, {"/t0", "4"}}));
}

TEST(RestoreReassignment, KeepsSurvivorsAndTheReplicationFactor) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const std::vector<ServerId> servers = some_servers(random);
    model::BucketAssignments before;
    for (int32_t id = 0; id < 8; ++id) before[model::BucketId(id)] = some_servers(random);
    std::map<ServerId, int64_t> load;
    for (const auto& [id, replicas] : reassign(before, servers, load)) {
      EXPECT_EQ(std::set(replicas.begin(), replicas.end()).size(),
                std::min(before[id].size(), servers.size()));
      for (const ServerId server : replicas) EXPECT_TRUE(contains(servers, server));
      for (const ServerId server : before[id])
        EXPECT_EQ(contains(replicas, server), contains(servers, server));
    }
  }
}

// Members of the ISR have all 100 acknowledged rows or an empty disk. Other replicas have any length.
TEST(RestoreFeatures, RecordsATopicMirrorThatIsNewerThanTheCheckpoint) {
  const std::string feature = fmt::format("{}/{}", model::kFeaturesNode, model::feature::kMirrors);
  for (const bool is_topic : {false, true}) {
    model::TableRegistration table;
    table.table_id = model::TableId(1);
    table.bucket_count = 1;
    table.properties.set(model::kMirrorKey, "move/1");
    if (is_topic) table.properties.set(model::kKafkaTopicKey, "t");
    Nodes nodes{{feature, std::string(model::kOnlyTableMirrors)},
                {model::node_paths::table({"kafka", "t"}), table.to_json()}};
    ASSERT_TRUE(restore_features(nodes, "c").ok());
    EXPECT_EQ(nodes[feature], is_topic ? "" : model::kOnlyTableMirrors);
  }
}

TEST(RestoreElection, ElectsAnIntactIsrMemberIfOneExists) {
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto below = [&](uint32_t limit) { return static_cast<int64_t>(random() % limit); };
    coordinator::BucketState bucket{.replicas = some_servers(random)};
    if (seed % 2 == 0) bucket.snapshots.emplace_back().log_offset = model::Offset(below(100));
    std::map<ServerId, coordinator::LogEnd> all;
    std::set<ServerId> intact;
    for (const ServerId server : bucket.replicas) {
      int64_t end = below(200);
      if (server == bucket.replicas.back() || random() % 2 == 0) {
        bucket.leadership.unclean.push_back(server);
        end = random() % 3 == 0 ? 0 : 100 + end;
        if (end > 0) intact.insert(server);
      }
      // A crash leaves an old high watermark.
      all[server] = {.offset = model::Offset(end), .committed = model::Offset(std::min(end, below(100)))};
    }
    // tests/sim/restore_election_test.cc checks that no election precedes the last report.
    const ServerId late = coordinator::elect_after_restore(bucket, all);
    ASSERT_NE(late, model::kNoServer);
    if (intact.empty()) {
      for (const auto& [server, end] : all) EXPECT_GE(all[late].offset, end.offset);
    } else {
      EXPECT_TRUE(intact.contains(late));
      for (const ServerId server : intact) EXPECT_GE(all[late].offset, all[server].offset);
    }
  }
}

}  // namespace
}  // namespace strom::server::backup
