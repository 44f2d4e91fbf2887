// Checks the assignors' promises on seeded subscriptions and earlier assignments.
#include "kafka/group/assignors.h"

#include <algorithm>
#include <random>
#include <set>

#include <gtest/gtest.h>

namespace strom::kafka {
namespace {

struct AssignorCase {
  std::vector<SubscribedTopic> topics;
  std::vector<AssignedMember> members;
};

// Earlier assignments are arbitrary: they have gaps, and partitions that no longer exist.
AssignorCase random_assignor_case(std::mt19937& random, bool is_homogeneous) {
  AssignorCase made;
  made.members.resize(1 + random() % 7);
  const size_t former_members = 1 + random() % made.members.size();
  for (int64_t id = 0, count = 1 + static_cast<int64_t>(random() % 4); id < count; ++id) {
    const SubscribedTopic topic{"", model::TableId(id), static_cast<int32_t>(1 + random() % 12)};
    made.topics.push_back(topic);
    for (AssignedMember& member : made.members) {
      if (is_homogeneous || random() % 2 == 0) member.topics.push_back(topic.table);
    }
    for (int32_t index = 0; index <= topic.partitions; ++index) {
      if (random() % 5 != 0)
        made.members[random() % former_members].partitions.push_back({topic.table, index});
    }
  }
  return made;
}

bool assignee_subscribes(const AssignedMember& member, model::TableId table) {
  return std::ranges::binary_search(member.topics, table);
}

void expect_complete_assignment(const AssignorCase& result) {
  std::set<ConsumerPartition> expected;
  for (const SubscribedTopic& topic : result.topics) {
    const auto reads = [&](const AssignedMember& member) { return assignee_subscribes(member, topic.table); };
    if (std::ranges::none_of(result.members, reads)) continue;
    for (int32_t index = 0; index < topic.partitions; ++index) expected.insert({topic.table, index});
  }
  for (const AssignedMember& member : result.members) {
    EXPECT_TRUE(std::ranges::is_sorted(member.partitions));
    for (const ConsumerPartition& partition : member.partitions) {
      EXPECT_TRUE(assignee_subscribes(member, partition.table));
      EXPECT_EQ(expected.erase(partition), 1u);
    }
  }
  EXPECT_TRUE(expected.empty());
}

TEST(Assignors, UniformLeavesNoMoveThatImprovesTheBalanceAndThenMovesNothing) {
  for (uint32_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937 random(seed);
    AssignorCase result = random_assignor_case(random, false);
    assign_partitions(Assignor::kUniform, result.topics, result.members);
    expect_complete_assignment(result);
    AssignorCase again = result;
    assign_partitions(Assignor::kUniform, again.topics, again.members);
    for (size_t i = 0; i < result.members.size(); ++i) {
      const ConsumerPartitions& own = result.members[i].partitions;
      EXPECT_EQ(again.members[i].partitions, own);
      for (const AssignedMember& other : result.members) {
        const auto may_move = [&](const auto& partition) {
          return assignee_subscribes(other, partition.table);
        };
        EXPECT_FALSE(other.partitions.size() + 2 <= own.size() && std::ranges::any_of(own, may_move));
      }
    }
  }
}

TEST(Assignors, UniformBalancesOneSubscriptionWithTheFewestMoves) {
  for (uint32_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937 random(seed);
    const AssignorCase before = random_assignor_case(random, true);
    AssignorCase after = before;
    assign_partitions(Assignor::kUniform, after.topics, after.members);
    expect_complete_assignment(after);
    size_t total = 0;
    for (const SubscribedTopic& topic : before.topics) total += static_cast<size_t>(topic.partitions);
    const size_t share = total / before.members.size();
    size_t larger_shares = total % before.members.size();
    size_t keepable = 0;
    size_t kept = 0;
    for (size_t i = 0; i < before.members.size(); ++i) {
      const ConsumerPartitions& now = after.members[i].partitions;
      EXPECT_TRUE(now.size() == share || now.size() == share + 1);
      size_t valid = 0;
      for (const ConsumerPartition& partition : before.members[i].partitions) {
        valid += partition.index < before.topics[static_cast<size_t>(partition.table.value)].partitions;
        kept += std::ranges::binary_search(now, partition);
      }
      keepable += std::min(valid, share);
      if (valid <= share || larger_shares == 0) continue;
      --larger_shares;
      ++keepable;
    }
    EXPECT_EQ(kept, keepable);
  }
}

TEST(Assignors, RangePartitionsTopicsOfOneSizeAlike) {
  const model::TableId left(1);
  const model::TableId right(2);
  const std::vector<SubscribedTopic> topics{{"left", left, 3}, {"right", right, 3}};
  std::vector<AssignedMember> members(2, {{left, right}, {}});
  assign_partitions(Assignor::kRange, topics, members);
  EXPECT_EQ(members[0].partitions, (ConsumerPartitions{{left, 0}, {left, 1}, {right, 0}, {right, 1}}));
  EXPECT_EQ(members[1].partitions, (ConsumerPartitions{{left, 2}, {right, 2}}));
  for (uint32_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    std::mt19937 random(seed);
    AssignorCase result = random_assignor_case(random, false);
    assign_partitions(Assignor::kRange, result.topics, result.members);
    expect_complete_assignment(result);
  }
}

}  // namespace
}  // namespace strom::kafka
