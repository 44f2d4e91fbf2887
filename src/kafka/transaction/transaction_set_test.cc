// Checks the rules of TransactionSet that are hard to reach through a server: writes, waits, the last epochs,
// lost data and memory.
#include "kafka/transaction/transaction_set.h"

#include <gtest/gtest.h>

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

class TransactionSetTest : public ::testing::Test {
 protected:
  using Outcome = std::shared_ptr<std::optional<TransactionReply>>;

  static TransactionSet::Reply into(const Outcome& outcome) {
    return [outcome](TransactionReply reply) { *outcome = reply; };
  }
  static Outcome no_outcome() { return std::make_shared<std::optional<TransactionReply>>(); }
  static Participants partition(int32_t index) {
    return {.buckets = {{model::TableId(3), std::nullopt, model::BucketId(index)}}};
  }

  Outcome init(std::optional<model::Producer> current = std::nullopt, const std::string& id = "t") {
    const Outcome outcome = no_outcome();
    set_->init({id, 10s, current, next_id_++}, now_, into(outcome));
    return outcome;
  }
  Outcome join(model::Producer producer, int32_t index = 0, bool adds = true, const std::string& id = "t") {
    const Outcome outcome = no_outcome();
    set_->join({id, producer, partition(index), adds}, now_, into(outcome));
    return outcome;
  }
  Outcome end(model::Producer producer, bool commits, bool raises_epoch = true) {
    const Outcome outcome = no_outcome();
    set_->end({"t", producer, commits, raises_epoch, next_id_++}, now_, into(outcome));
    return outcome;
  }

  // Returns the number of rows.
  size_t store() {
    const std::vector<TransactionRow> rows = set_->take_changes();
    for (const TransactionRow& row : rows) stored_[row.id] = row;
    set_->confirm_changes();
    return rows.size();
  }
  // Stores the changes, and returns the markers that have thereby been delivered.
  std::vector<model::TransactionMarker> settle() {
    store();
    std::vector<model::TransactionMarker> markers;
    for (const MarkerDelivery& delivery : set_->take_deliveries()) {
      markers.push_back(delivery.marker);
      set_->complete(delivery.transactional_id, now_);
    }
    return markers;
  }
  std::vector<std::string> pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    return set_->tick(now_);
  }
  void fail_over(const TransactionSet::Config& config = {}) {
    set_ = std::make_unique<TransactionSet>(config);
    for (const auto& [id, row] : stored_) set_->restore(row, now_);
  }
  void start_at(model::Producer producer) {
    stored_["t"] = {.id = "t", .producer = producer, .timeout = 10s, .finished = now_.wall};
    fail_over();
  }

  static constexpr model::Producer kFirst{7, 0};
  static constexpr model::Producer kSecond{7, 1};
  TransactionTime now_{Millis(0), model::Timestamp(1000)};
  std::unique_ptr<TransactionSet> set_ = std::make_unique<TransactionSet>(TransactionSet::Config{});
  std::map<std::string, TransactionRow> stored_;
  int64_t next_id_ = 100;
};

TEST_F(TransactionSetTest, ABusyProducerNeedsTwoWritesForEachTransaction) {
  start_at(kFirst);
  model::Producer producer = kFirst;
  for (int64_t number = 1; number <= 3; ++number) {
    EXPECT_FALSE(join(producer)->value().is_certain);
    EXPECT_FALSE(join(producer, 0, false)->value().is_certain);
    EXPECT_EQ(store(), 1U);
    const TransactionReply verified = join(producer, 0, false)->value();
    EXPECT_TRUE(verified.is_certain);
    EXPECT_EQ(verified.number.value, number);
    const Outcome ended = end(producer, true);
    EXPECT_TRUE(set_->take_deliveries().empty());
    EXPECT_FALSE(ended->has_value());
    EXPECT_EQ(settle().size(), 1U);
    EXPECT_TRUE(ended->value().is_certain);
    EXPECT_FALSE(set_->has_changes());
    producer = ended->value().producer;
  }
  pass(1ms);
  EXPECT_EQ(store(), 1U);
  EXPECT_EQ(stored_["t"].state, TransactionState::kCompleteCommit);
}

TEST_F(TransactionSetTest, AVotePostponesTheTimeoutButNeverAdvancesIt) {
  start_at(kFirst);
  join(kFirst);
  set_->postpone_timeout("t", 1s, now_);
  EXPECT_TRUE(pass(9s).empty());
  set_->postpone_timeout("t", 15s, now_);
  EXPECT_TRUE(pass(14s).empty());
  EXPECT_EQ(pass(1s).size(), 1U);
}

TEST_F(TransactionSetTest, TheNextTransactionWaitsForRepeatedMarkersAfterAFailover) {
  start_at(kFirst);
  join(kFirst);
  end(kFirst, true);
  settle();
  fail_over();
  const Outcome impatient = join(kSecond);
  pass(TransactionSet::kMarkerPatience);
  EXPECT_EQ(impatient->value().code, Code::kConcurrentTransactions);
  const Outcome joined = join(kSecond);
  EXPECT_FALSE(joined->has_value());
  EXPECT_TRUE(settle().at(0).commits);
  EXPECT_EQ(joined->value().number.value, 2);
}

TEST_F(TransactionSetTest, ATimeoutCountsFromTheStartAlsoAfterAFailover) {
  start_at(kFirst);
  join(kFirst);
  store();
  pass(6s);
  fail_over();
  EXPECT_EQ(set_->next_deadline(), now_.monotonic + 4s);
  EXPECT_TRUE(pass(3999ms).empty());
  EXPECT_EQ(pass(1ms), std::vector<std::string>{"t"});
  EXPECT_EQ(end(kFirst, true)->value().code, Code::kInvalidTxnState);
  const model::TransactionMarker marker = settle().at(0);
  EXPECT_TRUE(!marker.commits && marker.producer == kSecond);
  EXPECT_TRUE(init(kFirst)->value().producer == kSecond);
}

TEST_F(TransactionSetTest, TheLastEpochMovesToANewProducerIdWithoutEpochZero) {
  constexpr model::Producer kLast{7, kLastProducerEpoch};
  start_at(kLast);
  join(kLast);
  const Outcome ended = end(kLast, true);
  EXPECT_TRUE((settle().at(0).producer == model::Producer{7, INT16_MAX}));
  const model::Producer next = ended->value().producer;
  EXPECT_TRUE((next == model::Producer{100, 1}));
  EXPECT_TRUE(end(kLast, true)->value().producer == next);
  EXPECT_EQ(end(kLast, true, false)->value().code, Code::kNone);
  EXPECT_EQ(join(kLast)->value().code, Code::kInvalidProducerIdMapping);

  start_at(kLast);
  join(kLast);
  pass(10s);
  settle();
  EXPECT_EQ(join({7, INT16_MAX})->value().code, Code::kProducerFenced);
  EXPECT_NE(end(kLast, false)->value().producer.id, 7);

  start_at(kLast);
  const model::Producer renewed = init(kLast)->value().producer;
  EXPECT_TRUE(renewed.id != 7 && renewed.epoch == 1);
  EXPECT_TRUE(init(kLast)->value().producer == renewed);
}

TEST_F(TransactionSetTest, ALossAbortsOngoingTransactionsAndRetiresTheirProducerIds) {
  start_at(kFirst);
  join(kFirst);
  store();
  fail_over({.loss_epoch = model::LeaderEpoch(4)});
  EXPECT_FALSE(settle().at(0).commits);
  EXPECT_EQ(end(kFirst, true)->value().code, Code::kProducerFenced);
  EXPECT_EQ(join(kSecond)->value().code, Code::kInvalidProducerIdMapping);
  const model::Producer renewed = init(model::Producer{7, 9})->value().producer;
  EXPECT_TRUE(renewed.id != 7 && renewed.epoch == 1);
  EXPECT_EQ(join(renewed)->value().code, Code::kNone);
}

TEST_F(TransactionSetTest, AfterALossOnlyACommitOfVersionTwoCanBeRepeated) {
  for (const bool raises_epoch : {false, true}) {
    start_at(kFirst);
    join(kFirst);
    end(kFirst, true, raises_epoch);
    store();
    fail_over({.loss_epoch = model::LeaderEpoch(4)});
    EXPECT_TRUE(settle().at(0).commits);
    EXPECT_EQ(end(kFirst, true, raises_epoch)->value().code,
              raises_epoch ? Code::kNone : Code::kProducerFenced);
  }
}

TEST_F(TransactionSetTest, AnOperatorAbortsOnlyTheTransactionThatIsMeant) {
  start_at(kFirst);
  const auto abort = [this](std::optional<model::Timestamp> started) {
    const Outcome outcome = no_outcome();
    set_->abort("t", started, now_, into(outcome));
    settle();
    return outcome->value().outcome;
  };
  EXPECT_EQ(abort(std::nullopt), AbortOutcome::kNotOpen);
  join(kFirst);
  end(kFirst, true);
  EXPECT_EQ(abort(std::nullopt), AbortOutcome::kCommitting);
  pass(1ms);
  join(kSecond);
  EXPECT_EQ(abort(now_.wall - 1), AbortOutcome::kNotOpen);
  EXPECT_EQ(abort(now_.wall), AbortOutcome::kAborted);
  EXPECT_EQ(abort(now_.wall), AbortOutcome::kAborted);
  EXPECT_EQ(init(kSecond)->value().code, Code::kProducerFenced);
}

TEST_F(TransactionSetTest, MemoryHoldsOnlyUnfinishedAndRecentIds) {
  fail_over({.max_bytes = 1, .max_cached = 10});
  EXPECT_EQ(join(init()->value().producer)->value().code, Code::kNone);
  EXPECT_EQ(join(init({}, "u")->value().producer, 0, true, "u")->value().code,
            Code::kCoordinatorNotAvailable);
  for (int i = 0; i < 20; ++i) init({}, "id" + std::to_string(i));
  pass(1ms);
  EXPECT_EQ(set_->size(), 22U);
  store();
  pass(1ms);
  EXPECT_EQ(set_->size(), 1U);
  init({}, "recent");
  store();
  pass(TransactionSet::kCacheTime - 1ms);
  EXPECT_EQ(set_->size(), 2U);
  pass(1ms);
  EXPECT_EQ(set_->size(), 1U);
}

}  // namespace
}  // namespace strom::kafka
