// TransactionWorld: a cluster with a replicated, a compacted and a diskless topic, transactional producers of
// both protocol versions, and two consumers. Used from outside of the world's loops.
#pragma once

#include "model/transaction_marker.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/transactions/producer.h"

namespace strom::sim {

struct TransactionSettings {
  // The search for hanging transactions hides the faults that leave one, unless it comes too late.
  std::string hanging_after = "10 min";
  bool checks_transaction_numbers = true;
};

class TransactionWorld : public DisklessCluster {
 public:
  TransactionWorld(uint64_t seed, const TransactionSettings& settings);
  ~TransactionWorld();

  // Runs the clients while faults begin and end, and sends stored markers again.
  void run_for(async::Duration time);
  // Lets the auditor see the replicated buckets, so that power losses spare one replica of each row.
  void watch_replicas();
  // Removes about half of the writer snapshots in remote storage, and all those of one server.
  void delete_writer_snapshots();
  // Restores the cluster from nothing but the object store, while the producers keep running.
  void restore();
  // Ends the faults, requires progress, abandons the open transactions, and audits the ledger. Returns the
  // first violation.
  std::string finish();

  TransactionLedger ledger{history};
  size_t repeated_markers = 0;

 private:
  void create_topic(const std::string& name, int32_t partitions,
                    const std::map<std::string, std::string>& properties);
  void start_consumers();
  void stop_consumers();
  void repeat_a_marker();
  void await_commits();
  void await_consumers();
  void wait_up_to(async::Duration limit, std::string_view complaint, const std::function<bool()>& holds);

  const TransactionSite site_{world, history, servers, ledger};
  CommittedConsumer kafka_consumer_{site_};
  FlussConsumer fluss_consumer_{site_};
  std::vector<std::unique_ptr<TransactionalProducer>> producers_;
};

}  // namespace strom::sim
