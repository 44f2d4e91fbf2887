#include "backup_copy/identity.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "model/node_paths.h"

namespace strom::backup_copy {
namespace {

// All copies are restored into one directory, and read their identities back elsewhere.
TEST(Identity, ACopyAnswersOnlyToItselfAndToWhatItHasTakenOver) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<Identity> clusters{Identity("c", {}, "/production")};
    std::vector<std::set<size_t>> owned{{0}};
    for (size_t i = 1; i < 12; ++i) {
      const size_t original = random() % i;
      const bool is_heir = random() % 3 == 0;
      Identity copy = clusters[original];
      copy.branch("/staging", model::Timestamp(static_cast<int64_t>(i)), is_heir);
      owned.push_back(is_heir ? owned[original] : std::set<size_t>());
      owned[i].insert(i);
      if (random() % 3 == 0) {
        copy.take_over(model::Timestamp(0));
        owned[i].insert(original);
      }
      Nodes nodes;
      copy.store_in(nodes);
      clusters.emplace_back("c", nodes, "/moved");
    }
    for (size_t i = 0; i < clusters.size(); ++i) {
      for (size_t j = 0; j < clusters.size(); ++j)
        EXPECT_EQ(clusters[i].answers_to(clusters[j].name()), owned[i].contains(j)) << "seed " << seed;
    }
  }
}

TEST(Identity, ACopyFollowsALostOriginalUntilThatReturns) {
  Checkpoint newest;
  newest.cluster = "c";
  newest.time = model::Timestamp(5);
  Identity copy("c", {}, "/production");
  copy.branch("/standby", model::Timestamp(10), false);
  EXPECT_FALSE(copy.may_follow(newest));
  copy.presume_original_lost(model::Timestamp(10));
  Nodes nodes;
  copy.store_in(nodes);
  const Identity stored("c", nodes, "/standby");
  EXPECT_TRUE(stored.may_follow(newest));
  EXPECT_FALSE(stored.owns(Identity(newest)));
  newest.time = model::Timestamp(11);
  EXPECT_FALSE(stored.may_follow(newest));
}

// Each step clones a cluster, or lets one of them copy, often after a restart.
TEST(Identity, ACloneOwnsOnlyTheRunsBeforeItsCloning) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::mt19937_64 random(seed);
    struct Cluster {
      Nodes nodes;
      std::set<size_t> runs;
      bool has_started = true;
    };
    std::vector<Cluster> clusters(1);
    std::vector<Identity> runs;
    for (int64_t step = 0; step < 60; ++step) {
      Cluster& one = clusters[random() % clusters.size()];
      if (random() % 5 == 0) {
        clusters.push_back({one.nodes, one.runs});
        continue;
      }
      Identity identity("c", one.nodes, "");
      identity.count_run(model::Timestamp(step + 1), std::exchange(one.has_started, random() % 3 == 0));
      identity.store_in(one.nodes);
      one.runs.insert(runs.size());
      runs.push_back(identity);
    }
    for (const Cluster& one : clusters) {
      for (size_t i = 0; i < runs.size(); ++i)
        EXPECT_EQ(Identity("c", one.nodes, "").owns(runs[i]), one.runs.contains(i)) << "seed " << seed;
    }
  }
}

TEST(Identity, AClusterOwnsTheRunsOfItsLastTerms) {
  Identity cluster("c", {}, "");
  cluster.count_run(model::Timestamp(5), true);
  const Identity first = cluster;
  for (int term = 0; term < 998; ++term) cluster.count_run(model::Timestamp(1), true);
  EXPECT_TRUE(cluster.owns(first));
  EXPECT_FALSE(first.owns(cluster));
  for (int term = 0; term < 5000; ++term) cluster.count_run(model::Timestamp(1), true);
  Nodes nodes;
  cluster.store_in(nodes);
  EXPECT_EQ(std::ranges::count(nodes.begin()->second, '#'), 1000);
  EXPECT_TRUE(Identity("c", nodes, "").owns(cluster));
}

TEST(Identity, ACloneNeverOwnsACheckpointOfASeriesThatItHasForgotten) {
  for (const int64_t time : {6, 500, 9000}) {
    Identity original("c", {}, "");
    original.count_run(model::Timestamp(5), true);
    Identity clone = original;
    for (int term = 0; term < 3000; ++term) clone.count_run(model::Timestamp(10 + term), true);
    original.count_run(model::Timestamp(time), false);
    Checkpoint checkpoint;
    checkpoint.cluster = "c";
    checkpoint.time = model::Timestamp(time);
    original.store_in(checkpoint.nodes);
    EXPECT_TRUE(original.owns(Identity(checkpoint))) << time;
    EXPECT_FALSE(clone.owns(Identity(checkpoint))) << time;
  }
}

TEST(Identity, CopiesOfEarlierReleasesDifferByTheirDirectories) {
  const Nodes nodes{{std::string(model::node_paths::kOriginalRoots), "s3://production/data"}};
  const Identity copy("c", nodes, "s3://staging/data");
  EXPECT_FALSE(copy.answers_to("c"));
  EXPECT_FALSE(copy.answers_to(Identity("c", nodes, "s3://test/data").name()));
  EXPECT_EQ(copy.name(), Identity("c", nodes, "s3a://staging/data").name());
}

}  // namespace
}  // namespace strom::backup_copy
