// Kafka transactions in one bucket: what its leader admits, and the last stable offset of each replica. There
// are two servers, each server 0 for itself and server 1 for the other.
#include <random>

#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "kafka/error.h"
#include "kafka/stored_batch.h"
#include "replica/lake_source.h"
#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using model::Producer;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

constexpr ErrorCode kTransactionEnded = kafka::embed(kafka::Code::kInvalidTxnState);

// A lake that ends after the record at offset 0.
struct OneRecordLake final : LakeSource {
  async::Task<Result<std::optional<LakeEnd>>> registered_end(model::TablePath /*path*/,
                                                             model::TableBucket /*bucket*/) override {
    co_return std::optional(LakeEnd{.offset = Offset(1), .offsets_file = ""});
  }
  async::Task<Result<std::set<Offset>>> find_records(std::shared_ptr<const model::TableInfo> /*table*/,
                                                     model::BucketId /*bucket*/, LakeEnd /*end*/,
                                                     Records /*wanted*/) override {
    if (!is_readable) co_return make_error(ErrorCode::kStorage, "the lake is down");
    co_return std::set{Offset(0)};
  }
  async::Task<Result<std::vector<BatchStamp>>> stamps(Leadership /*order*/) override {
    co_return std::vector<BatchStamp>();
  }
  async::Task<Result<kv::StateMark>> checkpoint_rows(Leadership /*order*/,
                                                     std::shared_ptr<kv::Table> /*table*/, LakeEnd /*end*/,
                                                     std::string /*directory*/,
                                                     std::string /*scratch*/) override {
    co_return make_error(ErrorCode::kInvalidTable, "a topic has no KV store");
  }
  async::Task<Status> commit_snapshot(Leadership /*order*/, std::string /*directory*/, kv::StateMark /*mark*/,
                                      bool /*tagged_values*/) override {
    co_return Status();
  }

  bool is_readable = false;
};

class BucketTransactions : public ::testing::Test {
 protected:
  static void elect(ReplicaSite& site, int32_t epoch, std::vector<int32_t> isr = {0}, int32_t leader = 0,
                    int32_t loss = -1) {
    auto& table = site.tables->tables[bucket().table];
    model::TableInfo topic = *table;
    topic.options.topic.name = "events";
    topic.options.lake_enabled = site.lake != nullptr;
    table = std::make_shared<const model::TableInfo>(std::move(topic));
    Leadership order = ReplicaSite::order(bucket(), epoch, std::move(isr), leader);
    order.state.loss_epoch = model::LeaderEpoch(loss);
    ASSERT_EQ(site.lead(std::move(order)), ErrorCode::kNone);
  }
  static Replica& replica(ReplicaSite& site) { return *site.find(bucket()); }

  static Slice stored(Producer producer, int32_t sequence,
                      uint16_t flags = kafka::BatchHeader::kTransactional) {
    kafka::BatchBuilder builder(
        {.flags = flags, .producer_id = producer.id, .producer_epoch = producer.epoch});
    builder.add({.timestamp = 1});
    const Buffer batch = std::move(builder).finish();
    return Slice::own(
        kafka::to_stored(kafka::RecordBatch::parse(batch).value(),
                         {.writer = producer.writer(), .sequence = model::BatchSequence(sequence)}));
  }
  ErrorCode send(Producer producer, int32_t sequence, std::optional<int64_t> number = std::nullopt) {
    TransactionalAppend batch{.stored = stored(producer, sequence),
                              .acks = Acks::kLeader,
                              .deadline = one_.in(1s),
                              .may_resume = true,
                              .starts_at_zero = starts_at_zero_};
    if (number) batch.number = model::TransactionNumber(*number);
    return one_.site.run(replica(one_).transactions().append(std::move(batch))).code();
  }
  static ErrorCode mark(ReplicaSite& site, Producer producer, int64_t number, bool commits = true) {
    const model::TransactionMarker marker{producer, model::TransactionNumber(number), commits};
    return site.site.run(replica(site).transactions().append_marker(marker, site.in(1s))).code();
  }
  static void replicate(ReplicaSite& leader, ReplicaSite& follower) {
    for (int i = 0; i < 6; ++i) {
      const NextCopy next = replica(follower).next_copy().value();
      CopyRequest request{.follower = {model::ServerId(1), model::Incarnation(100), next.epoch},
                          .from = next.from,
                          .max_bytes = 10'000,
                          .largest_batch = 10'000};
      CopyAnswer answer = leader.site.run(replica(leader).copy(std::move(request))).value();
      follower.site.run(replica(follower).follow(next.epoch, std::move(answer))).value();
    }
  }
  static std::vector<model::AbortedRange> aborted(ReplicaSite& site) {
    return site.site.run(replica(site).tiers().aborted(Offset(0), replica(site).readable_end())).value();
  }
  bool can_commit(Producer producer, Millis age = 1h) {
    return replica(one_).transactions().recovery().can_commit(producer, age).value();
  }

  void lose_marker_beside_unreadable_lake() {
    elect(one_, 0);
    ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
    one_.lake = &lake_;
    one_.restart();
    elect(one_, 1, {0}, 0, 1);
    one_.site.world.run_for(2min);
    ASSERT_TRUE(replica(one_).transactions().is_open({7, 0}));
  }

  OneRecordLake lake_;
  ReplicaSite one_;
  ReplicaSite other_;
  bool starts_at_zero_ = false;
};

TEST_F(BucketTransactions, OnlyAConfirmedAndUnendedTransactionOpens) {
  elect(one_, 0);
  EXPECT_EQ(send({7, 0}, 0), kTransactionEnded);
  ASSERT_EQ(send({7, 0}, 0, 5), ErrorCode::kNone);
  EXPECT_TRUE(replica(one_).transactions().is_open({7, 0}));
  EXPECT_EQ(send({7, 0}, 1), ErrorCode::kNone);
  EXPECT_EQ(
      one_.site.run(replica(one_).append_to_topic(stored({7, 0}, 2, 0), Acks::kAll, one_.in(1s))).code(),
      kTransactionEnded);
  EXPECT_EQ(replica(one_).readable_end(), Offset(0));
  ASSERT_EQ(mark(one_, {7, 0}, 5), ErrorCode::kNone);
  EXPECT_EQ(replica(one_).readable_end(), Offset(3));

  one_.crash(async::Crash::kProcess);
  elect(one_, 1);
  EXPECT_EQ(send({7, 0}, 2, 5), kTransactionEnded);
  ASSERT_EQ(send({7, 0}, 2, 6), ErrorCode::kNone);
  // A repeated marker does not end the next transaction.
  EXPECT_EQ(mark(one_, {7, 0}, 5), ErrorCode::kNone);
  EXPECT_EQ(replica(one_).log().end_offset(), Offset(4));
  ASSERT_EQ(mark(one_, {7, 1}, 6, false), ErrorCode::kNone);
  EXPECT_EQ(send({7, 0}, 3, 7), ErrorCode::kInvalidProducerId);
  EXPECT_EQ(aborted(one_), (std::vector<model::AbortedRange>{{7, Offset(3), Offset(4)}}));
}

TEST_F(BucketTransactions, OnlyVersionOneResumesAnUnknownProducer) {
  elect(one_, 0);
  EXPECT_EQ(send({7, 0}, 9, 1), ErrorCode::kNone);
  starts_at_zero_ = true;
  EXPECT_EQ(send({8, 0}, 9, 1), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(send({8, 0}, 0, 1), ErrorCode::kNone);
}

TEST_F(BucketTransactions, AMarkerCountsOnlyOnceItIsCommitted) {
  elect(one_, 0, {0, 1}, 0);
  elect(other_, 0, {0, 1}, 1);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  replicate(one_, other_);
  for (int attempt = 0; attempt < 2; ++attempt) EXPECT_EQ(mark(one_, {7, 0}, 1), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(replica(one_).log().end_offset(), Offset(2));
  EXPECT_EQ(replica(one_).high_watermark(), Offset(1));
  EXPECT_EQ(replica(one_).readable_end(), Offset(0));
  bool woke = false;
  replica(one_).watch(this, Replica::Reader::kClient, [&woke] { woke = true; });
  replicate(one_, other_);
  EXPECT_TRUE(woke);
  EXPECT_EQ(mark(one_, {7, 0}, 1), ErrorCode::kNone);
  for (ReplicaSite* site : {&one_, &other_}) EXPECT_EQ(replica(*site).readable_end(), Offset(2));
}

TEST_F(BucketTransactions, ATruncatedMarkerReopensItsTransaction) {
  elect(one_, 0, {0, 1}, 0);
  elect(other_, 0, {0, 1}, 1);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  replicate(one_, other_);
  EXPECT_EQ(mark(one_, {7, 0}, 1, false), ErrorCode::kRequestTimeOut);
  elect(other_, 1, {0, 1}, 0);
  elect(one_, 1, {0, 1}, 1);
  replicate(other_, one_);
  EXPECT_EQ(replica(one_).log().end_offset(), Offset(1));
  EXPECT_TRUE(replica(one_).transactions().is_open({7, 0}));
  EXPECT_EQ(mark(other_, {7, 0}, 1, false), ErrorCode::kRequestTimeOut);
  replicate(other_, one_);
  for (ReplicaSite* site : {&one_, &other_})
    EXPECT_EQ(aborted(*site), (std::vector<model::AbortedRange>{{7, Offset(0), Offset(1)}}));
}

TEST_F(BucketTransactions, ANewerEpochWaitsForTheAbortOfAHangingTransaction) {
  elect(one_, 0);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  EXPECT_EQ(send({7, 1}, 0, 2), ErrorCode::kNotEnoughReplicas);
  const std::vector<model::OpenTransaction> open = replica(one_).transactions().open();
  ASSERT_EQ(open.size(), 1u);
  EXPECT_TRUE(open[0].is_overtaken);
  EXPECT_TRUE(one_.site.run(replica(one_).transactions().abort(open[0], one_.in(1s))).value());
  ASSERT_EQ(send({7, 1}, 0, 2), ErrorCode::kNone);
  EXPECT_FALSE(one_.site.run(replica(one_).transactions().abort(open[0], one_.in(1s))).value());
  EXPECT_EQ(replica(one_).readable_end(), Offset(2));
}

// Its abort marker may be among the lost data, and the producer's next commit must not decide it.
TEST_F(BucketTransactions, DataLossAbortsAndFencesWhatWasOpen) {
  elect(one_, 0);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  one_.restart();
  elect(one_, 1, {0}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_EQ(aborted(one_), (std::vector<model::AbortedRange>{{7, Offset(0), Offset(1)}}));
  EXPECT_EQ(send({7, 0}, 1, 1), ErrorCode::kInvalidProducerId);
  ASSERT_EQ(send({7, 1}, 0, 2), ErrorCode::kNone);
  elect(one_, 2, {0}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_TRUE(replica(one_).transactions().is_open({7, 1}));
}

TEST_F(BucketTransactions, AbortsAfterDataLossSurviveALeaderThatCannotCommitThem) {
  elect(one_, 0);
  for (const int64_t producer : {7, 8}) ASSERT_EQ(send({producer, 0}, 0, 1), ErrorCode::kNone);
  one_.min_in_sync = 2;
  one_.restart();
  elect(one_, 1, {0}, 0, 1);
  one_.site.world.run_for(1s);
  one_.crash(async::Crash::kProcess);
  elect(one_, 2, {0}, 0, 1);
  EXPECT_EQ(replica(one_).log().transactions().history().aborted.size(), 2u);
}

TEST_F(BucketTransactions, ALaterTermAbortsWhatTheLossEpochLeftOpen) {
  elect(one_, 0);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  one_.restart();
  elect(one_, 2, {0}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_EQ(mark(one_, {7, 0}, 2), ErrorCode::kNone);
  EXPECT_EQ(aborted(one_), (std::vector<model::AbortedRange>{{7, Offset(0), Offset(1)}}));
  EXPECT_FALSE(can_commit({7, 0}));

  ASSERT_EQ(send({8, 0}, 0, 1), ErrorCode::kNone);
  one_.crash(async::Crash::kProcess);
  elect(one_, 3, {0}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_TRUE(can_commit({8, 0}));
}

TEST_F(BucketTransactions, AFollowerNeedsTheAbortsAndSparesLaterTransactions) {
  elect(one_, 0);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  one_.restart();
  elect(one_, 2, {0, 1}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_LT(replica(one_).high_watermark(), Offset(2));
  EXPECT_EQ(replica(one_).transactions().recovery().isr_floor(), Offset(2));
  ASSERT_EQ(send({8, 0}, 0, 1), ErrorCode::kNone);
  elect(other_, 2, {0, 1}, 1, 1);
  replicate(one_, other_);
  other_.crash(async::Crash::kProcess);
  elect(other_, 3, {0}, 0, 1);
  other_.site.world.run_for(1s);
  EXPECT_FALSE(replica(other_).transactions().is_open({7, 0}));
  EXPECT_TRUE(replica(other_).transactions().is_open({8, 0}));
}

TEST_F(BucketTransactions, ALeaderThatSucceedsItselfVetoesButTakesADecidedCommit) {
  elect(one_, 0);
  ASSERT_EQ(send({7, 0}, 0, 1), ErrorCode::kNone);
  EXPECT_TRUE(can_commit({7, 0}));
  elect(one_, 1, {0}, 0, 1);
  one_.site.world.run_for(1s);
  EXPECT_FALSE(can_commit({7, 0}));
  ASSERT_EQ(mark(one_, {7, 0}, 1), ErrorCode::kNone);
  EXPECT_TRUE(aborted(one_).empty());
}

TEST_F(BucketTransactions, MissingBatchesVetoOnlyTransactionsFromBeforeALoss) {
  elect(one_, 0);
  EXPECT_TRUE(can_commit({7, 0}));
  elect(one_, 1, {0}, 0, 1);
  ASSERT_EQ(send({8, 0}, 3, 1), ErrorCode::kNone);
  ASSERT_EQ(send({9, 0}, 0, 1), ErrorCode::kNone);
  one_.site.world.run_for(10s);
  for (const int64_t producer : {7, 8}) {
    EXPECT_FALSE(can_commit({producer, 0}));
    EXPECT_TRUE(can_commit({producer, 0}, 1s));
  }
  EXPECT_TRUE(can_commit({9, 0}));
}

TEST_F(BucketTransactions, LaterLeadersKnowThatAProducerLostItsFirstBatches) {
  elect(one_, 1, {0, 1}, 0, 1);
  elect(other_, 1, {0, 1}, 1, 1);
  ASSERT_EQ(send({8, 0}, 3, 1), ErrorCode::kNone);
  ASSERT_EQ(send({9, 0}, 0, 1), ErrorCode::kNone);
  replicate(one_, other_);
  for (const int32_t epoch : {2, 3}) {
    elect(other_, epoch, {0}, 0, 1);
    EXPECT_FALSE(replica(other_).transactions().recovery().can_commit({8, 0}, 1h).value());
    EXPECT_TRUE(replica(other_).transactions().recovery().can_commit({9, 0}, 1h).value());
    other_.site.run(replica(other_).log().roll()).value();
    other_.restart();
  }
}

TEST_F(BucketTransactions, AnUnreadableLakeDecidesNothing) {
  lose_marker_beside_unreadable_lake();
  lake_.is_readable = true;
  one_.site.world.run_for(5s);
  EXPECT_EQ(replica(one_).readable_end(), Offset(2));
  EXPECT_TRUE(aborted(one_).empty());
}

TEST_F(BucketTransactions, DisablingALostLakeEndsTheWait) {
  lose_marker_beside_unreadable_lake();
  model::TableInfo altered = replica(one_).table();
  altered.options.lake_enabled = false;
  replica(one_).set_table(std::make_shared<const model::TableInfo>(std::move(altered)));
  one_.site.world.run_for(5s);
  EXPECT_EQ(aborted(one_).size(), 1u);
}

class SeededTransactionLoss : public BucketTransactions, public ::testing::WithParamInterface<int> {
 protected:
  // Writes some transactions, of which the last stays open, and chooses what its coordinator knows.
  void write_history(Producer producer) {
    const bool raises_epoch = random_() % 2 == 0;
    const auto last = static_cast<int32_t>(1 + random_() % 3);
    for (int32_t number = 1; number <= last; ++number) {
      ASSERT_EQ(send(producer, raises_epoch ? 0 : number - 1, number), ErrorCode::kNone);
      if (number == last) break;
      if (raises_epoch) ++producer.epoch;
      ASSERT_EQ(mark(one_, producer, number), ErrorCode::kNone);
    }
    const bool commits = random_() % 2 == 0;
    if (!commits) must_abort_.insert(producer.id);
    if (!commits && raises_epoch) ++producer.epoch;
    // After a lost abort, the producer's next transaction may be committing.
    if (commits || random_() % 2 == 0)
      commits_.push_back({producer, model::TransactionNumber(commits ? last : last + 1), raises_epoch});
  }

  std::mt19937_64 random_{static_cast<uint64_t>(GetParam())};
  std::vector<DecidedCommit> commits_;
  std::set<int64_t> must_abort_;
  bool has_coordinators_ = false;
};

TEST_P(SeededTransactionLoss, KeepsExactlyTheDecidedCommitsThroughCrashesAndOutages) {
  elect(one_, 0);
  for (int64_t id = 1; id <= 6; ++id) write_history({id, 0});
  one_.settle_transactions = [this](model::TableBucket, const std::vector<Producer>&) {
    using Commits = Result<std::vector<DecidedCommit>>;
    return async::ready(has_coordinators_
                            ? Commits(commits_)
                            : Commits(make_error(ErrorCode::kLeaderNotAvailable, "no coordinator")));
  };
  one_.restart();
  for (int32_t epoch = 1; epoch <= 3; ++epoch) {
    has_coordinators_ = random_() % 3 == 0;
    elect(one_, epoch, {0}, 0, 1);
    one_.site.world.run_for(Millis(random_() % 2 == 0 ? 0 : 30'000));
    if (random_() % 2 == 0) one_.crash(async::Crash::kProcess);
  }
  has_coordinators_ = true;
  elect(one_, 4, {0}, 0, 1);
  one_.site.world.run_for(5s);
  EXPECT_TRUE(replica(one_).transactions().open().empty());
  std::set<int64_t> found;
  for (const model::AbortedRange& range : aborted(one_)) found.insert(range.producer_id);
  EXPECT_EQ(found, must_abort_);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SeededTransactionLoss, ::testing::Range(1, 21));

}  // namespace
}  // namespace strom::replica
