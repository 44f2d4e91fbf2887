// Runs seeded histories of the consumer protocol against a GroupSet. Consumers join, change subscriptions,
// release partitions late, stall, crash and leave. Topics grow and are recreated, responses are lost, and the
// coordinator fails over. No two members may ever own one partition, and once the faults end the group must
// converge to a balanced assignment that a failover does not change.
#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "format/kv_batch.h"
#include "kafka/group/group_rows.h"
#include "kafka/group/group_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

constexpr GroupLimits kConsumerModelLimits{.consumer_session_timeout = 10s,
                                           .consumer_heartbeat_interval = 1s};

struct ProtocolConsumer {
  std::string id = {};
  std::optional<std::string> instance = std::nullopt;
  std::vector<std::string> topics = {"a", "b"};
  std::string pattern = {};
  Generation epoch = kJoiningEpoch;
  ConsumerPartitions owned = {};
  std::optional<ConsumerPartitions> next = std::nullopt;  // received, but not applied yet
  bool reports_all = true;
  bool reports_owned = false;
  bool is_waiting = false;
};

class ConsumerHistory {
 public:
  explicit ConsumerHistory(uint64_t seed) : random_(seed) {
    restore_groups();
    for (size_t i = 0; i < consumers_.size(); ++i) {
      if (i % 2 == 1) consumers_[i].instance = std::to_string(i);
      restart(consumers_[i]);
    }
  }

  void run() {
    for (int step = 0; step < 400 && !testing::Test::HasFailure(); ++step) take_faulty_step();
    loses_responses_ = false;
    for (ProtocolConsumer& consumer : consumers_) subscribe(consumer, {"a", "b"}, "");
    run_rounds(30);
    expect_balanced_ownership();
    const ConsumerMembership settled = group().membership();
    fail_over();
    run_rounds(15);
    EXPECT_EQ(group().membership(), settled);
    EXPECT_FALSE(groups_->has_changes());
    pass(1min);
    EXPECT_EQ(groups_->remove("g"), Code::kNone);
    store();
    EXPECT_EQ(groups_->bytes(), 0u);
    EXPECT_TRUE(stored_.empty());
  }

 private:
  bool chance(unsigned percent) { return random_() % 100 < percent; }
  const ConsumerGroup& group() { return *groups_->find("g")->consumers; }
  void pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    groups_->tick(now_);
  }

  void take_faulty_step() {
    ProtocolConsumer& consumer = consumers_[random_() % consumers_.size()];
    pass(chance(1) ? 6000ms : Millis(random_() % 200));
    if (chance(60)) apply_assignment(consumer);
    if (chance(80)) send_heartbeat(consumer);
    if (chance(50)) store();
    if (chance(3)) fail_over();
    if (chance(2)) change_topic(topics_.at(chance(50) ? "a" : "b"));
    if (consumer.is_waiting) return;
    if (chance(3)) subscribe(consumer, {chance(50) ? "a" : "b"}, chance(50) ? "" : "b.*");
    if (!chance(3)) return;
    const Generation epoch = consumer.instance && chance(70) ? kAwayEpoch : kLeavingEpoch;
    if (chance(70)) groups_->consumer_heartbeat("g", {consumer.id, epoch, consumer.instance}, now_);
    restart(consumer);
  }

  void run_rounds(int count) {
    for (int round = 0; round < count; ++round) {
      pass(1s);
      for (ProtocolConsumer& consumer : consumers_) {
        apply_assignment(consumer);
        send_heartbeat(consumer);
      }
      store();
    }
  }

  void change_topic(SubscribedTopic& topic) {
    if (chance(50)) topic = {topic.name, model::TableId(++last_id_), 0};
    topic.partitions += static_cast<int32_t>(1 + random_() % 3);
  }
  static void subscribe(ProtocolConsumer& consumer, std::vector<std::string> topics, std::string pattern) {
    consumer.topics = std::move(topics);
    consumer.pattern = std::move(pattern);
    consumer.reports_all = true;
  }
  void restart(ProtocolConsumer& consumer) {
    consumer = {.id = std::to_string(++last_id_), .instance = consumer.instance};
  }
  static void apply_assignment(ProtocolConsumer& consumer) {
    if (!consumer.next || consumer.is_waiting) return;
    consumer.owned = *std::exchange(consumer.next, std::nullopt);
    consumer.reports_owned = true;
  }

  void send_heartbeat(ProtocolConsumer& consumer) {
    if (consumer.is_waiting) return;
    ConsumerHeartbeat beat{consumer.id, consumer.epoch, consumer.instance};
    // As in the clients, a partition is reported only once it has been applied.
    if (consumer.reports_all || consumer.reports_owned) beat.owned = consumer.owned;
    if (consumer.reports_all) {
      beat.rebalance_timeout = 8s;
      beat.topics = consumer.topics;
      beat.pattern = consumer.pattern;
      if (!consumer.pattern.empty()) beat.matches = PatternMatches{{consumer.pattern}, {"b"}};
    }
    consumer.reports_all = consumer.reports_owned = false;
    ConsumerRenewal renewal = groups_->renew_consumer("g", beat, now_);
    if (renewal.pattern) {
      beat.matches = PatternMatches{{*renewal.pattern}, {"b"}};
      renewal = groups_->renew_consumer("g", beat, now_);
    }
    if (renewal.is_settled) return;
    consumer.is_waiting = true;
    held_.emplace_back(&consumer, groups_->consumer_heartbeat("g", std::move(beat), now_));
  }

  void deliver(ProtocolConsumer& consumer, const ConsumerOutcome& outcome) {
    consumer.is_waiting = false;
    if (loses_responses_ && chance(15)) {
      consumer.reports_all = true;
    } else if (outcome.error != Code::kNone) {
      // However many responses were lost, only a timeout or a restart ends a membership.
      EXPECT_NE(outcome.error, Code::kFencedMemberEpoch);
      consumer = {consumer.id, consumer.instance, consumer.topics, consumer.pattern};
    } else {
      consumer.epoch = outcome.epoch;
      if (!outcome.assignment) return;
      consumer.next = outcome.assignment;
      expect_sole_owner(consumer);
    }
  }

  // A consumer that the group has removed may still believe that it owns partitions, but cannot commit.
  void expect_sole_owner(const ProtocolConsumer& receiver) {
    const auto is_member = [&](const ProtocolConsumer& consumer) {
      return group().admit_fetch({.member_id = consumer.id}) != Code::kUnknownMemberId;
    };
    for (const ProtocolConsumer& other : consumers_) {
      if (&other == &receiver || !is_member(other) || !is_member(receiver)) continue;
      for (const ConsumerPartition& partition : *receiver.next)
        EXPECT_FALSE(std::ranges::binary_search(other.owned, partition)) << other.id << " " << receiver.id;
    }
  }

  void expect_balanced_ownership() {
    ASSERT_EQ(group().state(), GroupState::kStable);
    ASSERT_EQ(group().size(), consumers_.size());
    std::set<ConsumerPartition> expected;
    for (const auto& [name, topic] : topics_) {
      for (int32_t index = 0; index < topic.partitions; ++index) expected.insert({topic.table, index});
    }
    const size_t share = expected.size() / consumers_.size();
    for (const ProtocolConsumer& consumer : consumers_) {
      EXPECT_TRUE(consumer.owned.size() == share || consumer.owned.size() == share + 1);
      for (const ConsumerPartition& partition : consumer.owned) EXPECT_EQ(expected.erase(partition), 1u);
    }
    EXPECT_TRUE(expected.empty());
  }

  void write_rows() {
    for (const Buffer& batch : encode_group_rows(groups_->take_changes(), 200)) {
      const auto records = format::KvBatchView::parse(batch)->records().value();
      for (const format::KvRecord& record : records) {
        stored_.erase(strom::to_string(record.key));
        if (!record.is_delete()) stored_[strom::to_string(record.key)] = strom::to_string(record.row);
      }
    }
  }
  void store() {
    write_rows();
    for (const auto& [consumer, outcome] : std::exchange(held_, {})) deliver(*consumer, outcome);
  }
  void restore_groups() {
    groups_.emplace(kConsumerModelLimits, [this](const std::string& name) { return topics_.at(name); });
    for (const auto& [key, row] : stored_) groups_->restore(decode_group_row(as_bytes(row)).value(), now_);
  }
  void fail_over() {
    if (chance(50)) write_rows();  // The last write may have succeeded without its acknowledgement.
    held_.clear();
    for (ProtocolConsumer& consumer : consumers_) {
      consumer.is_waiting = false;
      consumer.reports_all = true;
    }
    restore_groups();
  }

  std::mt19937_64 random_;
  int64_t last_id_ = 2;
  std::map<std::string, SubscribedTopic> topics_{{"a", {"a", model::TableId(1), 5}},
                                                 {"b", {"b", model::TableId(2), 3}}};
  std::array<ProtocolConsumer, 4> consumers_;
  std::optional<GroupSet> groups_;
  GroupTime now_{0ms, model::Timestamp(1'700'000'000'000)};
  std::map<std::string, std::string> stored_;
  std::vector<std::pair<ProtocolConsumer*, ConsumerOutcome>> held_;
  bool loses_responses_ = true;
};

TEST(ConsumerModel, NeverHasTwoOwnersAndConvergesUnderFaults) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    ConsumerHistory(seed).run();
  }
}

}  // namespace
}  // namespace strom::kafka
