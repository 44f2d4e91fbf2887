// What the handlers of Kafka's transaction requests share. Used on the shard of the connection.
#pragma once

#include "server/core/id_ranges.h"
#include "server/kafka/kafka_shard.h"
#include "server/transactions/coordinate_transaction.h"

namespace strom::server {

// This is below the request timeouts of clients, and above the time of two writes.
inline constexpr async::Duration kTransactionRequestTimeout = std::chrono::seconds(15);

// Authorizes the operation on the ID, and checks that this server is its coordinator. Errors:
// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, INVALID_REQUEST, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
Result<TransactionCall> transaction_call(const KafkaCall& call, const std::string& id,
                                         auth::Operation operation);

// Returns the code of a reply or a failure. Request versions before `knows_fenced` lack PRODUCER_FENCED.
kafka::Code transaction_code(const KafkaCall& call, const Result<kafka::TransactionReply>& reply,
                             int16_t knows_fenced);

// Producer IDs are unique in the cluster, and never given twice.
std::shared_ptr<WriterIds> make_producer_ids(KafkaShard& shard);
// Returns nothing while the metadata store is unavailable. An error is permanent.
async::Task<Result<std::optional<int64_t>>> next_producer_id(WriterIds& ids, async::Deadline deadline);

}  // namespace strom::server
