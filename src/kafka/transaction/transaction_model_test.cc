// Runs seeded histories of producers, some of which share a transactional ID, against a TransactionSet and a
// model of partitions. Responses are lost, markers and the requests of version 2 are delayed and repeated,
// transactions time out, epochs run out, and the coordinator fails over with any part of its last write.
// Every transaction must be atomic, have the outcome that its producer was told, and end.
#include <random>

#include <gtest/gtest.h>

#include "format/kv_batch.h"
#include "kafka/transaction/transaction_rows.h"
#include "kafka/transaction/transaction_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

// What the producer of a transaction knows, and what became of its records.
struct ModelTransaction {
  bool asked_to_commit = false;
  bool is_acknowledged = false;
  int written = 0;
  int committed = 0;
  int aborted = 0;
};

struct ModelPartition {
  std::map<int64_t, model::TransactionNumber> last_marker;
  std::map<int64_t, std::vector<size_t>> open;  // the transaction of each record, by producer ID
};

struct ModelProducer {
  enum class Step : uint8_t { kInit, kWrite, kCommit, kAbort };
  std::string id;
  bool raises_epoch = false;
  Step step = Step::kInit;
  std::optional<model::Producer> identity = std::nullopt;
  size_t transaction = 0;
  int request = 0;  // responses to earlier requests are ignored
  bool waits = false;
};

class TransactionHistory {
 public:
  explicit TransactionHistory(uint64_t seed) : random_(seed) {
    for (const char* id : {"a", "a", "b", "c"}) producers_.push_back({id, chance(60)});
    if (chance(50)) {
      const auto epoch = static_cast<int16_t>(kLastProducerEpoch - random_() % 4);
      stored_["a"] = {.id = "a", .producer = {1, epoch}, .timeout = 1s, .finished = model::Timestamp(1)};
      used_ids_.insert("a");
    }
    fail_over();
  }

  void run() {
    for (int i = 0; i < 600; ++i) {
      act(producers_[random_() % producers_.size()]);
      if (chance(60)) store();
      if (chance(50)) deliver();
      if (chance(30)) run_delayed();
      if (chance(2)) fail_over();
      pass(Millis(chance(1) ? 6000 : random_() % 40));
    }
    while (!delayed_.empty()) run_delayed();
    for (int i = 0; i < 20; ++i) {
      store();
      while (!deliveries_.empty()) deliver();
      pass(2s);
    }
    EXPECT_EQ(set_->size(), 0U);
    for (const auto& [id, row] : stored_) EXPECT_FALSE(is_unfinished(row.state)) << id;
    for (const ModelTransaction& each : transactions_) {
      EXPECT_EQ(each.committed + each.aborted, each.written);
      EXPECT_TRUE(each.committed == 0 || (each.aborted == 0 && each.asked_to_commit));
      EXPECT_TRUE(!each.is_acknowledged || each.aborted == 0);
    }
  }

  auto commits() const { return std::ranges::count_if(transactions_, &ModelTransaction::is_acknowledged); }

 private:
  using Step = ModelProducer::Step;
  using Handler = std::function<void(const TransactionReply&)>;

  bool chance(unsigned percent) { return random_() % 100 < percent; }
  static model::TableBucket bucket(size_t index) {
    return {model::TableId(3), std::nullopt, model::BucketId(static_cast<int32_t>(index))};
  }

  // Loads the ID's row as the coordinator does, and holds back an uncertain reply until the next write.
  TransactionSet::Reply prepare(const std::string& id, Handler handle) {
    if (set_->find(id) == nullptr && stored_.contains(id)) set_->restore(stored_[id], now_);
    return [this, handle = std::move(handle)](TransactionReply reply) {
      (reply.is_certain ? released_ : unconfirmed_).emplace_back([handle, reply] { handle(reply); });
    };
  }

  void release() {
    for (const auto& each : std::exchange(released_, {})) each();
  }

  // Sends a request, and in version 2 perhaps a copy that arrives at any later time.
  void send(ModelProducer& producer, const std::function<void(Handler)>& request, Handler handle) {
    producer.waits = true;
    if (producer.raises_epoch && producer.step != Step::kInit && chance(20))
      delayed_.emplace_back([request] { request([](const TransactionReply&) {}); });
    request([this, &producer, sent = ++producer.request,
             handle = std::move(handle)](const TransactionReply& reply) {
      if (producer.request != sent) return;
      producer.waits = false;
      if (reply.code == Code::kNone) return chance(10) ? void() : handle(reply);
      if (reply.code == Code::kConcurrentTransactions || reply.code == Code::kNotCoordinator) return;
      if (producer.step == Step::kInit || chance(30)) producer.identity.reset();
      producer.step = producer.step == Step::kWrite && producer.identity ? Step::kAbort : Step::kInit;
    });
    release();
  }

  void begin(ModelProducer& producer, model::Producer identity) {
    producer.identity = identity;
    producer.step = Step::kWrite;
    producer.transaction = transactions_.size();
    transactions_.emplace_back();
  }

  void init(ModelProducer& producer) {
    const ProducerInit request{producer.id, 3s, producer.identity, next_id_++};
    const auto ask = [this, request](Handler handle) {
      set_->init(request, now_, prepare(request.transactional_id, std::move(handle)));
    };
    send(producer, ask, [this, &producer](const TransactionReply& reply) {
      EXPECT_TRUE(used_ids_.insert(producer.id).second || reply.producer.epoch > 0);
      EXPECT_LE(reply.producer.epoch, kLastProducerEpoch);
      EXPECT_TRUE(issued_.insert(reply.producer.writer()).second);
      begin(producer, reply.producer);
    });
  }

  // The leader's append may be delayed past the transaction's marker.
  void write(ModelProducer& producer) {
    const size_t index = random_() % partitions_.size();
    const TransactionJoin request{producer.id, *producer.identity, {.buckets = {bucket(index)}}, true};
    const auto ask = [this, request](Handler handle) {
      set_->join(request, now_, prepare(request.transactional_id, std::move(handle)));
    };
    send(producer, ask, [this, &producer, index, request](const TransactionReply& reply) {
      const TransactionRow& row = stored_.at(producer.id);
      EXPECT_TRUE(row.number > reply.number || row.state != TransactionState::kOngoing ||
                  (row.number == reply.number && row.participants.includes(request.participants)));
      const auto append = [this, index, id = request.producer.id, number = reply.number,
                           transaction = producer.transaction] {
        if (partitions_[index].last_marker[id] >= number) return false;
        partitions_[index].open[id].push_back(transaction);
        ++transactions_[transaction].written;
        return true;
      };
      const bool is_late = chance(10);
      if (is_late) delayed_.emplace_back([append] { append(); });
      if (is_late || !append() || chance(15)) {
        producer.step = Step::kAbort;
      } else if (chance(50)) {
        producer.step = Step::kCommit;
      }
    });
  }

  void end(ModelProducer& producer) {
    const bool commits = producer.step == Step::kCommit;
    transactions_[producer.transaction].asked_to_commit = commits;
    const TransactionEnd request{producer.id, *producer.identity, commits, producer.raises_epoch, next_id_++};
    const auto ask = [this, request](Handler handle) {
      set_->end(request, now_, prepare(request.transactional_id, std::move(handle)));
    };
    send(producer, ask, [this, &producer, commits](const TransactionReply& reply) {
      ModelTransaction& ended = transactions_[producer.transaction];
      ended.is_acknowledged = commits;
      EXPECT_EQ(commits ? ended.committed : ended.aborted, ended.written);
      EXPECT_TRUE(!producer.raises_epoch || issued_.insert(reply.producer.writer()).second);
      begin(producer, producer.raises_epoch ? reply.producer : *producer.identity);
    });
  }

  void act(ModelProducer& producer) {
    if (producer.waits && !chance(5)) return;
    if (producer.step == Step::kInit) return chance(25) ? init(producer) : void();
    producer.step == Step::kWrite ? write(producer) : end(producer);
  }

  void keep(const TransactionRow& row) {
    const Buffer batch = encode_transaction_rows({&row, 1}, SIZE_MAX).at(0);
    const ByteView bytes = format::KvBatchView::parse(batch).value().records().value().at(0).row;
    EXPECT_EQ(is_finished_transaction_row(bytes), !is_unfinished(row.state));
    stored_[row.id] = decode_transaction_row(bytes).value();
    EXPECT_TRUE(stored_[row.id] == row);
  }

  void take_deliveries() {
    for (MarkerDelivery& delivery : set_->take_deliveries()) {
      const TransactionRow& row = stored_.at(delivery.transactional_id);
      EXPECT_EQ(row.number, delivery.marker.number);
      EXPECT_EQ(row.state,
                delivery.marker.commits ? TransactionState::kPrepareCommit : TransactionState::kPrepareAbort);
      deliveries_.push_back(std::move(delivery));
    }
  }

  void store() {
    for (const TransactionRow& row : set_->take_changes()) keep(row);
    set_->confirm_changes();
    take_deliveries();
    for (auto& each : std::exchange(unconfirmed_, {})) released_.push_back(std::move(each));
    release();
  }

  void mark(size_t index, const model::TransactionMarker& marker) {
    ModelPartition& partition = partitions_[index];
    if (partition.last_marker[marker.producer.id] >= marker.number) return;
    partition.last_marker[marker.producer.id] = marker.number;
    for (const size_t transaction : std::exchange(partition.open[marker.producer.id], {}))
      ++(marker.commits ? transactions_[transaction].committed : transactions_[transaction].aborted);
  }

  // Marks one participant of a delivery.
  void deliver() {
    if (deliveries_.empty()) return;
    const auto delivery = deliveries_.begin() + static_cast<ptrdiff_t>(random_() % deliveries_.size());
    auto& buckets = delivery->participants.buckets;
    const auto index = static_cast<size_t>(buckets.extract(buckets.begin()).value().bucket.value);
    mark(index, delivery->marker);
    if (chance(20)) delayed_.emplace_back([this, index, marker = delivery->marker] { mark(index, marker); });
    if (!buckets.empty()) return;
    set_->complete(delivery->transactional_id, now_);
    deliveries_.erase(delivery);
    release();
  }

  void run_delayed() {
    if (delayed_.empty()) return;
    std::swap(delayed_[random_() % delayed_.size()], delayed_.back());
    const std::function<void()> late = std::move(delayed_.back());
    delayed_.pop_back();
    late();
    release();
  }

  void fail_over() {
    if (set_) {
      for (const TransactionRow& row : set_->take_changes()) {
        if (chance(50)) keep(row);
      }
      set_->abort_requests(Code::kNotCoordinator);
    }
    release();
    unconfirmed_.clear();
    deliveries_.clear();
    for (ModelProducer& producer : producers_) producer.waits = false;
    set_.emplace(TransactionSet::Config{.max_cached = 1});
    for (const auto& [id, row] : stored_) {
      if (is_unfinished(row.state)) set_->restore(row, now_);
    }
    take_deliveries();
  }

  void pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    set_->tick(now_);
    release();
  }

  std::mt19937_64 random_;
  TransactionTime now_{Millis(0), model::Timestamp(1000)};
  std::optional<TransactionSet> set_;
  std::map<std::string, TransactionRow> stored_;
  std::vector<ModelProducer> producers_;
  std::vector<ModelTransaction> transactions_;
  std::array<ModelPartition, 3> partitions_;
  std::vector<MarkerDelivery> deliveries_;
  std::vector<std::function<void()>> unconfirmed_;
  std::vector<std::function<void()>> released_;
  std::vector<std::function<void()>> delayed_;
  std::set<std::string> used_ids_;
  std::set<model::WriterId> issued_;
  int64_t next_id_ = 100;
};

TEST(TransactionModel, TransactionsAreAtomicAndEnd) {
  ptrdiff_t commits = 0;
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    TransactionHistory history(seed);
    history.run();
    commits += history.commits();
  }
  EXPECT_GT(commits, 1000);
}

}  // namespace
}  // namespace strom::kafka
