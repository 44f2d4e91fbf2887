// Two readers of all partitions, which tell the ledger what they get and what they pass over. Each starts at
// offset 0, and returns there now and then to read the remote log too. Each lives on a machine of its own.
#pragma once

#include "client/log_scanner.h"
#include "kafka/messages/fetch.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/transactions/kafka_caller.h"
#include "tests/sim/transactions/ledger.h"

namespace strom::sim {

// What all clients of a run share. It outlives them.
struct TransactionSite {
  async::SimWorld& world;
  History& history;
  SimCluster& cluster;
  TransactionLedger& ledger;
};

// A Kafka consumer with `read_committed`, which filters by the aborted transactions of each response.
class CommittedConsumer {
 public:
  explicit CommittedConsumer(TransactionSite site) : site_(site), caller_(site.world, "kafka-consumer") {}

  const std::string& machine() const { return caller_.machine(); }
  void start();
  void stop() { caller_.stop(); }
  // Returns the end of the partition, if the last response has brought the consumer to the high watermark.
  std::optional<int64_t> reached_end(size_t partition) const { return ends_.at(partition); }

 private:
  async::Task<void> run();
  async::Task<void> consume(size_t partition);
  // Returns the next offset to fetch.
  int64_t take(size_t partition, int64_t from, const kafka::FetchResponse::Partition& fetched);

  TransactionSite site_;
  KafkaCaller caller_;
  std::vector<std::optional<int64_t>> ends_;
};

// Strom's Fluss client, which SQL, the lake and pipelines use.
class FlussConsumer {
 public:
  explicit FlussConsumer(TransactionSite site) : site_(site), caller_(site.world, "fluss-consumer") {}

  const std::string& machine() const { return caller_.machine(); }
  void start();
  void stop() { caller_.stop(); }
  // Returns the highest offset that it has reached since its start.
  int64_t reached(size_t partition) const { return reached_.at(partition); }

 private:
  async::Task<void> run();
  async::Task<void> scan_repeatedly(client::Connection* connection, std::string topic);
  async::Task<Status> scan(client::LogScanner* scanner);
  size_t partition_of(const model::TableBucket& bucket) const;

  TransactionSite site_;
  KafkaCaller caller_;
  std::vector<int64_t> reached_;
};

}  // namespace strom::sim
