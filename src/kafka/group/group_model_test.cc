// Runs seeded histories of eager, cooperative and static consumers against a GroupSet. Consumers stall, crash
// and leave, responses are lost, and the coordinator fails over to a set that is restored from the encoded
// rows. No partition may have two members that can commit it, no acknowledged offset may go back, and the
// group must converge once the faults end.
#include <random>

#include <gtest/gtest.h>

#include "format/kv_batch.h"
#include "kafka/group/group_rows.h"
#include "kafka/group/group_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

constexpr uint8_t kModelPartitions = 6;
constexpr GroupLimits kModelLimits{.min_session_timeout = 1s, .initial_rebalance_delay = 500ms};

model::TableBucket model_bucket(uint8_t partition) {
  return {model::TableId(3), std::nullopt, model::BucketId(partition)};
}

// Subscriptions and assignments are lists of partitions, one byte each.
struct ModelConsumer {
  enum class Step { kJoin, kSync, kConsume, kWait };
  MemberClaim claim;
  Step step = Step::kJoin;
  Buffer owned = {};
  std::vector<JoinOutcome::Member> led = {};
  int request = 0;  // responses to earlier requests are ignored
};

class GroupHistory {
 public:
  explicit GroupHistory(uint64_t seed) : random_(seed), cooperative_(seed % 2 == 1) {
    for (size_t i = 0; i < consumers_.size(); ++i) {
      if (chance(40)) consumers_[i].claim.instance_id = "instance" + std::to_string(i);
    }
    groups_.emplace(kModelLimits);
  }

  void run() {
    for (int i = 0; i < 300; ++i) {
      ModelConsumer& consumer = consumers_[random_() % consumers_.size()];
      chance(4) ? disturb(consumer) : act(consumer);
      if (chance(50)) store();
      if (chance(2)) fail_over();
      pass(Millis(chance(2) ? 2500 : random_() % 60));
    }
    for (int i = 0; i < 80; ++i) {
      for (ModelConsumer& consumer : consumers_) act(consumer);
      store();
      pass(200ms);
    }
    Buffer all;
    for (const ModelConsumer& consumer : consumers_) {
      EXPECT_EQ(consumer.step, ModelConsumer::Step::kConsume);
      append(all, consumer.owned);
    }
    std::ranges::sort(all);
    EXPECT_EQ(all, (Buffer{0, 1, 2, 3, 4, 5}));
    EXPECT_EQ(unanswered_, 0);
    const Membership members = groups_->find("g")->group.membership();
    const size_t bytes = groups_->bytes();
    fail_over();
    EXPECT_EQ(groups_->find("g")->group.membership(), members);
    EXPECT_EQ(groups_->bytes(), bytes);
  }

 private:
  using Step = ModelConsumer::Step;

  bool chance(uint64_t percent) { return random_() % 100 < percent; }
  void pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    groups_->tick(now_);
    ASSERT_GT(groups_->next_deadline(), now_.monotonic);
  }

  // Holds a response back until the next store().
  template <class Outcome>
  auto respond(ModelConsumer& consumer, void (GroupHistory::*receive)(ModelConsumer&, const Outcome&)) {
    consumer.step = Step::kWait;
    ++unanswered_;
    return [=, this, &consumer, request = ++consumer.request](const Outcome& outcome) {
      --unanswered_;
      held_.push_back([=, this, &consumer] {
        if (consumer.request == request) (this->*receive)(consumer, outcome);
      });
    };
  }

  void act(ModelConsumer& consumer) {
    if (consumer.step == Step::kJoin) return join(consumer);
    if (consumer.step == Step::kSync) return sync(consumer);
    if (consumer.step != Step::kConsume) return;
    for (const uint8_t partition : consumer.owned) commit(consumer, partition);
    handle(consumer, groups_->heartbeat("g", consumer.claim, now_));
  }

  void join(ModelConsumer& consumer) {
    if (!cooperative_) consumer.owned.clear();
    groups_->join("g",
                  {.member = {.id = consumer.claim.member_id,
                              .instance_id = consumer.claim.instance_id,
                              .session_timeout = 2s,
                              .rebalance_timeout = 3s,
                              .protocols = {{"model", consumer.owned}}},
                   .protocol_type = "model",
                   .random_id = std::to_string(random_()),
                   .confirms_member_id = chance(50),
                   .can_skip_assignment = chance(50)},
                  now_, respond(consumer, &GroupHistory::joined));
  }

  void joined(ModelConsumer& consumer, const JoinOutcome& outcome) {
    consumer.step = Step::kJoin;
    if (outcome.error == Code::kMemberIdRequired) consumer.claim.member_id = outcome.member_id;
    if (outcome.error != Code::kNone) return handle(consumer, outcome.error);
    EXPECT_GE(outcome.generation, newest_generation_);
    newest_generation_ = outcome.generation;
    consumer.claim.member_id = outcome.member_id;
    consumer.claim.generation = outcome.generation;
    consumer.led = outcome.skip_assignment ? decltype(consumer.led)() : outcome.members;
    consumer.step = Step::kSync;
  }

  // A partition that another member still owns is left out until that member has given it up.
  void sync(ModelConsumer& consumer) {
    MemberSync request{consumer.claim};
    for (const auto& member : consumer.led) request.assignments.emplace_back(member.id, Buffer());
    for (uint8_t partition = 0; partition < kModelPartitions && !consumer.led.empty(); ++partition) {
      const auto& target = consumer.led[partition % consumer.led.size()];
      const bool is_taken = std::ranges::any_of(consumer.led, [&](const auto& other) {
        return &other != &target && std::ranges::count(other.metadata, partition) > 0;
      });
      if (!is_taken) request.assignments[partition % consumer.led.size()].second.push_back(partition);
    }
    groups_->sync("g", std::move(request), now_, respond(consumer, &GroupHistory::synced));
  }

  void synced(ModelConsumer& consumer, const SyncOutcome& outcome) {
    consumer.step = Step::kJoin;
    if (outcome.error != Code::kNone) return handle(consumer, outcome.error);
    const bool revokes = !std::ranges::includes(outcome.assignment, consumer.owned);
    consumer.owned = outcome.assignment;
    if (!revokes) consumer.step = Step::kConsume;
    // A restarted static member inherits an assignment whose follow-up rebalance its old process owed.
    const Membership group = groups_->find("g")->group.membership();
    size_t assigned = 0;
    for (const GroupMember& member : group.members) assigned += member.assignment.size();
    if (group.leader == consumer.claim.member_id && assigned < kModelPartitions) consumer.step = Step::kJoin;
  }

  void commit(const ModelConsumer& consumer, uint8_t partition) {
    const model::Offset offset(++last_offset_);
    if (groups_->commit("g", consumer.claim, {{model_bucket(partition), {offset}}}, now_) != Code::kNone)
      return;
    for (const ModelConsumer& other : consumers_) {
      if (&other == &consumer || other.step != Step::kConsume) continue;
      const bool is_current = groups_->heartbeat("g", other.claim, now_) == Code::kNone;
      EXPECT_FALSE(is_current && std::ranges::count(other.owned, partition) > 0);
    }
    held_.push_back([=, this] { acknowledged_[partition] = offset; });
  }

  static void handle(ModelConsumer& consumer, Code error) {
    if (error == Code::kNone) return;
    consumer.step = Step::kJoin;
    if (error == Code::kRebalanceInProgress || error == Code::kMemberIdRequired) return;
    consumer.owned.clear();
    if (error != Code::kIllegalGeneration) consumer.claim = {.instance_id = consumer.claim.instance_id};
  }

  void disturb(ModelConsumer& consumer) {
    ++consumer.request;
    consumer.step = Step::kJoin;
    if (chance(33)) return;  // Only the connection broke.
    if (chance(50) && !consumer.claim.member_id.empty()) (void)groups_->leave("g", consumer.claim, now_);
    handle(consumer, Code::kUnknownMemberId);
  }

  void store() {
    const std::vector<GroupRow> rows = groups_->take_changes();
    for (const Buffer& batch : encode_group_rows(rows, 200)) {
      for (const format::KvRecord& record : format::KvBatchView::parse(batch)->records().value()) {
        stored_.erase(strom::to_string(record.key));
        if (!record.is_delete()) stored_[strom::to_string(record.key)] = strom::to_string(record.row);
      }
    }
    for (const auto& deliver : std::exchange(held_, {})) deliver();
  }

  void fail_over() {
    groups_->abort_requests(Code::kNotCoordinator);
    ASSERT_EQ(unanswered_, 0);
    held_.clear();
    if (chance(50)) store();  // The last write may have succeeded without its acknowledgement.
    for (ModelConsumer& consumer : consumers_) {
      if (consumer.step == Step::kWait) consumer.step = Step::kJoin;
    }
    groups_.emplace(kModelLimits);
    for (const auto& [key, row] : stored_) groups_->restore(decode_group_row(as_bytes(row)).value(), now_);
    for (const auto& [partition, offset] : acknowledged_)
      EXPECT_GE(groups_->find("g")->offsets.at(model_bucket(partition)).offset, offset);
  }

  std::mt19937_64 random_;
  const bool cooperative_;
  std::vector<ModelConsumer> consumers_{4};
  std::optional<GroupSet> groups_;
  GroupTime now_{0ms, model::Timestamp(1'700'000'000'000)};
  std::map<std::string, std::string> stored_;
  std::vector<std::function<void()>> held_;
  std::map<uint8_t, model::Offset> acknowledged_;
  Generation newest_generation_{0};
  int64_t last_offset_ = 0;
  int unanswered_ = 0;
};

TEST(GroupModel, StaysSafeAndConvergesUnderFaults) {
  for (uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    GroupHistory(seed).run();
  }
}

// Every bucket gets this write, so any key in it would count as misrouted in all buckets but one.
TEST(GroupModel, AWriteWithoutRowsHasNoKey) {
  const std::vector<Buffer> batches = encode_group_rows({}, 1 << 20);
  ASSERT_EQ(batches.size(), 1u);
  EXPECT_EQ(format::KvBatchView::parse(batches[0])->record_count(), 0);
}

// Whatever a mutated row decodes to, a group can be restored from it and run to its end.
TEST(GroupModel, SurvivesCorruptRows) {
  const GroupMember member{"m", "i", "client", "host", 10s, 20s, {{"range", {1, 2}}}, {3}};
  const GroupRow row{
      .group = "g", .membership = {{GroupState::kStable, Generation(4), "consumer", "range", "m", {member}}}};
  const Buffer batch = encode_group_rows({&row, 1}, 1 << 20).at(0);
  const ByteView intact = format::KvBatchView::parse(batch)->records()->at(0).row;
  ASSERT_EQ(decode_group_row(intact).value(), row);
  std::mt19937_64 random(1);
  int refused = 0;
  for (int i = 0; i < 2000; ++i) {
    Buffer bytes(intact.begin(), intact.end());
    bytes[random() % bytes.size()] = static_cast<uint8_t>(random());
    const auto decoded = decode_group_row(bytes);
    refused += !decoded.ok();
    if (!decoded.ok()) continue;
    GroupSet groups(kModelLimits);
    groups.restore(*decoded, {});
    groups.tick({.monotonic = Millis(INT32_MAX)});
    EXPECT_EQ(groups.next_deadline(), Millis::max());
  }
  EXPECT_GT(refused, 200);
}

}  // namespace
}  // namespace strom::kafka
