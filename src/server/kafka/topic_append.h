// How a validated batch of a Produce request reaches its partition, inside or outside of a transaction.
#pragma once

#include "server/core/batch_order.h"
#include "server/kafka/kafka_call.h"
#include "server/tablet/writes.h"

namespace strom::server {

struct TopicAppend {
  model::TableBucket bucket;
  Slice stored;
  WriteTerms terms;
  BatchRank rank;
};

// A batch of a request with a transactional ID.
struct AdmittedAppend : TopicAppend {
  std::optional<model::Producer> producer = std::nullopt;  // if the batch is transactional
  // admit_to_transaction() sets the rest.
  std::optional<model::TransactionNumber> number = std::nullopt;
  bool starts_at_zero = false;
  Status admission = {};
};

// Asks the transaction's coordinator about those partitions in which the transaction is not open yet, all in
// one request (TXN-3). From Produce 12 on, that adds them to the transaction. On the shard of the connection.
async::Task<void> admit_to_transaction(const KafkaCall& call, const std::string& transactional_id,
                                       std::vector<AdmittedAppend>& parts);

// These run on the bucket's shard.
async::Task<Result<replica::AppendAnswer>> append_to_topic(TabletShard& shard, TopicAppend part);
async::Task<Result<replica::AppendAnswer>> append_admitted(TabletShard& shard, AdmittedAppend part);

}  // namespace strom::server
