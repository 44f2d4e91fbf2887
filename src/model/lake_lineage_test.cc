#include "model/lake_lineage.h"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace strom::model {
namespace {

// The servers' and the lake's side of one table. Snapshot IDs count up and are reused, as in Paimon.
struct LineageWorld {
  LakeRecord record{{"fluss", "t"}, TableId(0), lake_owner("a", TableId(0), Timestamp(5)), {}, true, 0};
  std::vector<LakeSighting> history;

  LakeSighting lake() const { return history.empty() ? LakeSighting() : history.back(); }
  LakeLineage judge() const { return judge_lineage(record, record, lake()); }

  void commit(const std::string& uuid) {
    const LakeSnapshotEntry* registered = record.node.latest();
    const std::string name =
        offsets_file_stem(registered != nullptr ? std::optional(registered->id) : std::nullopt,
                          record.node.prepared_count + 1, uuid) +
        ".offsets";
    record.node.add_prepared({name, *record.losses});
    const int64_t id = std::ssize(history) + 1;
    history.push_back({id, "/remote/lake/fluss/t-0/metadata/" + name, id, true, false, record.owner});
  }
  void register_head() { record.node = record.node.with({*lake().snapshot, lake().offsets_path}, {}, {}); }
  void round(const std::string& uuid) {
    commit(uuid);
    register_head();
  }
};

LineageWorld world_after(std::mt19937& random, size_t rounds) {
  LineageWorld world;
  for (size_t i = 0; i < rounds; ++i) world.round(std::to_string(random()));
  return world;
}

TEST(LakeLineage, TellsEveryMishapFromAnInterruptedRound) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const LineageWorld sound = world_after(random, 1 + random() % 20);
    EXPECT_EQ(sound.judge(), LakeLineage::kRegistered);
    EXPECT_EQ(LakeTableNode::parse_json(sound.record.node.to_json()).value(), sound.record.node);

    LineageWorld interrupted = sound;
    interrupted.commit("1");
    EXPECT_EQ(interrupted.judge(), LakeLineage::kInterrupted);
    interrupted.record.losses = 1;
    EXPECT_EQ(interrupted.judge(), LakeLineage::kAhead);

    LineageWorld rolled_back = sound;
    rolled_back.history.resize(random() % sound.history.size());
    EXPECT_EQ(rolled_back.judge(), LakeLineage::kBehind);

    LineageWorld later = sound;
    for (size_t i = 0, rounds = 1 + random() % 20; i < rounds; ++i) later.round(std::to_string(random()));
    EXPECT_EQ(judge_lineage(sound.record, later.record, later.lake()), LakeLineage::kInterrupted);
    later.record = sound.record;  // the servers were restored
    EXPECT_EQ(later.judge(), LakeLineage::kAhead);

    LineageWorld twin = world_after(random, sound.history.size());  // the same IDs and numbers
    twin.history = sound.history;
    EXPECT_EQ(twin.judge(), LakeLineage::kAhead);
    twin.record.owner = lake_owner("b", TableId(0), Timestamp(5));
    EXPECT_EQ(twin.judge(), LakeLineage::kForeign);
  }
}

TEST(LakeLineage, AdoptsTablesOfEarlierReleasesAndOfFluss) {
  const std::string directory = "/remote/lake/fluss/t-0/metadata/";
  LineageWorld world;
  world.record.node.snapshots = {{2, "/moved/lake/fluss/t-0/metadata/after-1-aa.offsets"}};
  const auto judged = [&](int64_t id, const std::string& path) {
    world.history = {{id, path, id, true}};
    return world.judge();
  };
  EXPECT_EQ(judged(2, directory + "after-1-aa.offsets"), LakeLineage::kRegistered);
  EXPECT_EQ(judged(2, R"([{"bucket":0}])"), LakeLineage::kRegistered);
  EXPECT_EQ(judged(3, directory + "after-2-bb.offsets"), LakeLineage::kInterrupted);
  EXPECT_EQ(judged(3, directory + "bb.offsets"), LakeLineage::kInterrupted);
  EXPECT_EQ(judged(2, directory + "after-1-cc.offsets"), LakeLineage::kDiverged);
  EXPECT_EQ(judged(2, "/remote/lake/fluss/t-7/metadata/after-1-cc.offsets"), LakeLineage::kForeign);
  world.history = {{.current = 9, .has_snapshots = true, .whole_history = false}};
  EXPECT_EQ(world.judge(), LakeLineage::kUnproven);
}

TEST(LakeLineage, ReadsTheNumberOfAnOffsetsFile) {
  EXPECT_EQ(offsets_file_number("/a-n7/" + offsets_file_stem(std::nullopt, 12, "ab-cd")), 12);
  EXPECT_EQ(offsets_file_number(offsets_file_stem(-3, 1, "ab")), 1);
  for (const char* name :
       {"", "after-none-ab", "after-1-n", "after-1-n-4-ab", "x-n4-ab", "after-1-n99999999999999999999"})
    EXPECT_EQ(offsets_file_number(name), 0) << name;
}

}  // namespace
}  // namespace strom::model
