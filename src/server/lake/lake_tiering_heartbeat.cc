// LAKE_TIERING_HEARTBEAT: a worker reports on its tables, and may ask for another.
#include <algorithm>
#include <set>

#include "base/strings.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/lake/on_lake.h"

namespace strom::server {

using async::Task;
using coordinator::LakeHeartbeat;

namespace {

constexpr size_t kMaxWorkerNameBytes = 200;
constexpr size_t kMaxTieringErrorBytes = 2000;

// The text goes into log lines. It is cut at a UTF-8 character boundary.
std::string worker_text(std::string_view text, size_t limit) {
  std::string line(utf8_prefix(text, limit));
  std::ranges::replace_if(line, [](char c) { return static_cast<uint8_t>(c) < ' '; }, ' ');
  return line;
}

template <class Messages>
std::vector<LakeHeartbeat::Entry> heartbeat_entries(const Messages& messages) {
  std::vector<LakeHeartbeat::Entry> entries;
  for (const proto::PbHeartbeatReqForTable& message : messages) {
    LakeHeartbeat::Entry entry{{model::TableId(message.table_id()), message.tiering_epoch()},
                               model::CoordinatorEpoch(message.coordinator_epoch())};
    const auto& stats = message.lake_tiering_stats();
    if (stats.has_file_size() && stats.has_record_count())
      entry.size = {stats.file_size(), stats.record_count()};
    entry.error = message.has_strom_error() ? worker_text(message.strom_error(), kMaxTieringErrorBytes)
                                            : "the worker reported a failure without a reason; see its log";
    entries.push_back(std::move(entry));
  }
  return entries;
}

LakeHeartbeat lake_heartbeat_of(const proto::LakeTieringHeartbeatRequest& request, std::string_view peer) {
  LakeHeartbeat heartbeat{
      .worker = {request.has_strom_worker() ? worker_text(request.strom_worker(), kMaxWorkerNameBytes)
                                            : fmt::format("flink@{}", peer.substr(0, peer.rfind(':'))),
                 request.has_strom_worker()},
      .failed = heartbeat_entries(request.failed_tables()),
      .running = heartbeat_entries(request.tiering_tables()),
      .finished = heartbeat_entries(request.finished_tables()),
      .request_table = request.request_table(),
      .asks_for_permits = request.strom_asks_for_permits()};
  const std::set<int64_t> forced(request.force_finished_tables().begin(),
                                 request.force_finished_tables().end());
  for (LakeHeartbeat::Entry& entry : heartbeat.finished)
    entry.more = forced.contains(entry.round.table.value);
  return heartbeat;
}

template <class Messages>
void write_heartbeat_outcomes(const std::vector<LakeHeartbeat::Entry>& entries,
                              const std::vector<Status>& outcomes, Messages& messages) {
  for (size_t i = 0; i < entries.size(); ++i) {
    proto::PbHeartbeatRespForTable* message = messages.Add();
    message->set_table_id(entries[i].round.table.value);
    if (outcomes[i].ok()) continue;
    message->mutable_error()->set_error_code(static_cast<int32_t>(outcomes[i].code()));
    message->mutable_error()->set_error_message(outcomes[i].error().message);
  }
}

void write_removal_order(const model::RemovalOrder& order, proto::PbLakeRemoval& to) {
  to.set_removal_id(order.id);
  to.set_schema_id(order.schema.value);
  if (order.predicate) to.set_predicate(*order.predicate);
  if (order.partition) to.set_partition(*order.partition);
}

Task<Result<proto::LakeTieringHeartbeatResponse>> handle_lake_heartbeat(coordinator::Lake& lake,
                                                                        LakeHeartbeat heartbeat) {
  const coordinator::LakeHeartbeatResult result = STROM_CO_TRY(co_await lake.guarded_heartbeat(heartbeat));
  proto::LakeTieringHeartbeatResponse response;
  response.set_coordinator_epoch(result.coordinator_epoch.value);
  write_heartbeat_outcomes(heartbeat.failed, result.failed, *response.mutable_failed_table_resp());
  write_heartbeat_outcomes(heartbeat.running, result.running, *response.mutable_tiering_table_resp());
  write_heartbeat_outcomes(heartbeat.finished, result.finished, *response.mutable_finished_table_resp());
  if (!result.assigned) co_return response;
  auto* table = response.mutable_tiering_table();
  write(result.assigned->first, *table->mutable_table_path());
  table->set_table_id(result.assigned->second.table.value);
  table->set_tiering_epoch(result.assigned->second.epoch);
  if (result.removal != nullptr) write_removal_order(*result.removal, *table->mutable_strom_removal());
  co_return response;
}

}  // namespace

void serve_lake_tiering_heartbeat(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kLakeTieringHeartbeat>(
      dispatcher,
      [&services](const rpc::RequestContext& context, const proto::LakeTieringHeartbeatRequest& request) {
        return on_lake(services,
                       [heartbeat = lake_heartbeat_of(request, context.connection->peer)](
                           coordinator::Lake& lake) { return handle_lake_heartbeat(lake, heartbeat); });
      });
}

}  // namespace strom::server
