// TransactionalProducer: one instance of a consume-transform-produce job. It commits and aborts transactions
// with offsets, lets some time out, abandons some, and sends plain records in between. Two instances of one
// job fence each other. Any of its requests may be delayed past its retry, or repeated later. Lives on: the
// loop of its machine.
#pragma once

#include "kafka/batch_builder.h"
#include "kafka/messages/produce.h"
#include "model/topic.h"
#include "tests/sim/transactions/consumers.h"

namespace strom::sim {

class TransactionalProducer {
 public:
  struct Settings {
    int job = 0;
    int protocol = 1;       // the version of the transaction protocol
    bool is_alone = false;  // The job has no other instance.
  };

  TransactionalProducer(TransactionSite site, int index, Settings settings);

  const std::string& machine() const { return caller_.machine(); }
  void start() { caller_.start(run()); }
  // Leaves its transaction open.
  void stop() { caller_.stop(); }
  // Once stopped, tells the ledger the job's position. Returns false if no stable one could be fetched.
  bool report_position();
  const std::set<int64_t>& producer_ids() const { return producer_ids_; }
  int job() const { return settings_.job; }

 private:
  // A coordinator or the leader of a partition.
  struct Target {
    enum class Kind : uint8_t { kGroup, kTransaction, kPartition };
    Kind kind = Kind::kTransaction;
    size_t partition = 0;
    friend auto operator<=>(const Target&, const Target&) = default;
  };
  template <class Response>
  struct Reply {
    kafka::Code code = kafka::Code::kRequestTimedOut;
    Response response = {};
    bool had_other_attempt = false;  // An earlier attempt may have taken effect.
    bool may_arrive_later = false;   // A copy of the request may still be on its way.
  };

  template <class Response, class Request>
  async::Task<Reply<Response>> send(Target target, int16_t version, Request request, bool may_stray = true);
  async::Task<std::string> locate(Target target);
  bool check(kafka::Code code, kafka::ApiKey request);

  async::Task<void> run();
  async::Task<bool> initialize();
  async::Task<bool> fetch_position();
  async::Task<void> fetch_last_position(std::optional<bool>* fetched);
  async::Task<void> send_plain_record();
  // Each of these returns whether the instance can go on with its producer ID and epoch.
  async::Task<bool> transact();
  async::Task<bool> produce(size_t transaction, size_t partition);
  async::Task<bool> commit_position(size_t transaction, int64_t position);
  async::Task<bool> end(size_t transaction, bool commits);
  kafka::ProduceRequest produce_request(size_t transaction, size_t partition, kafka::BatchHeader header,
                                        std::vector<size_t>& records);

  TransactionSite site_;
  const Settings settings_;
  const std::string id_;
  KafkaCaller caller_;
  std::map<Target, std::string> servers_;
  std::optional<model::Producer> producer_;
  std::set<int64_t> producer_ids_;
  std::optional<int64_t> position_;
  std::map<size_t, int32_t> sequences_;  // by partition
  std::set<size_t> added_;               // the partitions of the transaction
  // In version 1, a late request could act on the next transaction, so the instance raises its epoch first.
  bool needs_new_epoch_ = false;
  bool may_be_fenced_;  // by another instance, or by its own late InitProducerId
};

}  // namespace strom::sim
