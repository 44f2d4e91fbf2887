// FindCoordinator: the leader of the bucket that stores a group or a transactional ID. The first request
// creates the internal table.
#include "kafka/group/membership_messages.h"
#include "kafka/transaction/transaction_values.h"
#include "server/kafka/cut_off.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Status check_coordinator_key(const KafkaCall& call, int8_t type, const std::string& key) {
  if (type == kafka::FindCoordinatorRequest::kTransaction) {
    STROM_TRY(call.authorize_transactional_id(key, auth::Operation::kDescribe));
    if (kafka::is_valid_transactional_id(key)) return {};
    return kafka::error(Code::kInvalidRequest, "invalid transactional ID: expected 1 to {} bytes of UTF-8",
                        kafka::kMaxTransactionalIdBytes);
  }
  if (type != kafka::FindCoordinatorRequest::kGroup)
    return kafka::error(Code::kInvalidRequest, "coordinator type {} is not supported", type);
  STROM_TRY(call.authorize_group(key));
  if (kafka::is_valid_group_id(key)) return {};
  return kafka::error(Code::kInvalidGroupId, "invalid group ID: expected at most {} bytes of UTF-8",
                      kafka::kMaxGroupIdBytes);
}

Status fill_in_coordinator(const KafkaCall& call, bool is_group,
                           kafka::FindCoordinatorResponse::Coordinator& found) {
  const TabletShard& tablet = call.services().tablet();
  const CoordinatorLocation location =
      STROM_TRY(is_group ? tablet.groups->locate(found.key) : tablet.transactions->locate(found.key));
  const model::Endpoint* endpoint = call.shard.broker(location.server, call.listener());
  if (endpoint == nullptr) {
    return make_error(ErrorCode::kLeaderNotAvailable,
                      "server {} is the coordinator, but is down or lacks the listener {}", location.server,
                      call.listener());
  }
  found.node = location.server.value;
  found.host = endpoint->host;
  found.port = endpoint->port;
  return {};
}

Task<Result<kafka::FindCoordinatorResponse>> handle_find_coordinator(KafkaCall call,
                                                                     kafka::FindCoordinatorRequest request) {
  if (call.services().tablet().has_stale_metadata) co_return stale_metadata();
  if (!(co_await call.services().home(check_not_cut_off)).ok()) co_return stale_metadata();
  kafka::FindCoordinatorResponse response;
  const bool is_group = request.key_type == kafka::FindCoordinatorRequest::kGroup;
  const TabletShard& tablet = call.services().tablet();
  std::optional<Status> table;
  for (std::string& key : request.keys) {
    auto& found = response.coordinators.emplace_back();
    found.key = std::move(key);
    Status outcome = check_coordinator_key(call, request.key_type, found.key);
    if (!outcome.ok()) {
      found.error = kafka::code_of(outcome.error());
    } else {
      if (!table && is_group) table = co_await tablet.groups->ensure_table(call.context.deadline);
      if (!table) table = co_await tablet.transactions->table.ensure(call.context.deadline);
      outcome = table->ok() ? fill_in_coordinator(call, is_group, found) : *table;
      if (!outcome.ok()) found.error = Code::kCoordinatorNotAvailable;
    }
    if (!outcome.ok()) found.message = outcome.error().message;
  }
  co_return response;
}

}  // namespace

void serve_kafka_find_coordinator(KafkaShard& shard) {
  shard.dispatcher.on<kafka::FindCoordinatorRequest>(handle_find_coordinator);
}

}  // namespace strom::server
