#include "client/refill.h"

#include "client/call.h"
#include "client/replacement_messages.h"
#include "rpc/proto/table.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using proto::RefillRequest;
using Step = RefillReport::Step;

namespace {

constexpr async::Duration kRefillRenewalPause = std::chrono::seconds(2);

RefillRequest refill_request(const model::TableInfo& table, RefillRequest::Action action) {
  RefillRequest request;
  set_path(request.mutable_table_path(), table.path);
  request.set_table_id(table.table_id.value);
  request.set_schema_id(table.schema_id.value);
  request.set_action(action);
  return request;
}

RefillReport read_refill_report(const proto::RefillResponse& response) {
  RefillReport report{static_cast<Step>(response.step()), response.progress(), response.error(),
                      response.obstacle(), response.warning()};
  if (response.has_record()) report.record = read_replacement(response.record());
  return report;
}

}  // namespace

Refill::Refill(Connection& connection, model::TableInfo table, model::PartitionSpec partitions,
               bool with_rows)
    : connection_(connection),
      table_(std::move(table)),
      partitions_(std::move(partitions)),
      with_rows_(with_rows),
      renewals_(connection.loop()) {}

Refill::Refill(Connection& connection, model::TableInfo table, model::TableDescriptor successor)
    : Refill(connection, std::move(table), {}, true) {
  next_ = std::move(successor);
}

Refill::Refill(Connection& connection, model::TableInfo table, const Replacement& undo)
    : Refill(connection, std::move(table), undo.scope, false) {
  id_ = undo.id;
  last_.step = Step::kCopying;
}

template <class Action>
Task<Result<RefillReport>> Refill::send(Action action, Deadline deadline) {
  RefillRequest request = refill_request(table_, action);
  request.set_with_rows(with_rows_);
  if (id_) request.set_id(id_->value);
  if (next_) request.set_is_switch(true);
  if (next_id_) request.set_successor_id(next_id_->value);
  for (const auto& [key, value] : partitions_.entries) {
    proto::PbKeyValue& entry = *request.add_scope();
    entry.set_key(key);
    entry.set_value(value);
  }
  const auto response = co_await ask_coordinator<rpc::ApiKey::kRefill>(connection_, std::move(request),
                                                                       Repeat::kAlways, deadline);
  if (!response.ok()) co_return response.error();
  if (response->has_id()) id_ = model::ReplacementId(response->id());
  co_return read_refill_report(*response);
}

Task<Result<std::string>> Refill::begin(Deadline deadline) {
  const auto report = co_await send(RefillRequest::BEGIN, deadline);
  if (report.code() == ErrorCode::kUnsupportedVersion)
    co_return "the servers are those of Fluss or of an older release";
  if (!id_) co_return STROM_CO_TRY(Result(report)).obstacle;
  renewals_.spawn(keep_renewing());
  const Result<std::string> obstacle = next_ ? co_await create_successor(deadline) : std::string();
  if (!obstacle.ok() || !obstacle->empty()) (void)co_await leave(deadline);
  co_return obstacle;
}

Task<Result<std::string>> Refill::create_successor(Deadline deadline) {
  proto::CreateTableRequest request;
  set_path(request.mutable_table_path(), table_.path);
  request.set_table_json(next_->to_json());
  request.set_ignore_if_exists(true);
  request.set_with_defaults(true);
  request.set_successor_of(id().value);
  const auto created = co_await ask_coordinator<rpc::ApiKey::kCreateTable>(connection_, std::move(request),
                                                                           Repeat::kAlways, deadline);
  if (created.code() == ErrorCode::kUnsupportedVersion) co_return created.error().message;
  if (!created.ok()) co_return created.error();
  next_id_ = STROM_CO_TRY(co_await Admin(connection_).table(successor(), deadline)).table_id;
  co_return "";
}

Task<void> Refill::keep_renewing() {
  // A lease that has lapsed fails the decision.
  while (co_await connection_.pause(kRefillRenewalPause, renewals_.until_stopped()) &&
         last_.step == Step::kBuilding)
    (void)co_await send(RefillRequest::RENEW, renewals_.deadline_after(5 * kRefillRenewalPause));
}

Task<Result<RefillReport>> Refill::finish(async::Duration patience, async::StopSource* stop) {
  async::EventLoop& loop = connection_.loop();
  Deadline limit = Deadline::after(loop, patience, stop);
  while (last_.step != Step::kDone && last_.obstacle.empty() &&
         (last_.step != Step::kFilled || last_.error.empty())) {
    auto report =
        limit.passed(loop)
            ? make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the servers{}{}",
                         last_.error.empty() ? "" : ": ", last_.error)
            : co_await send(last_.step == Step::kBuilding ? RefillRequest::DECIDE : RefillRequest::WAIT,
                            Deadline::after(loop, patience, stop));
    if (!report.ok() && last_.step != Step::kFilled) co_return report;
    if (!report.ok()) {
      last_.error = report.error().message;
      break;
    }
    if (report->step != last_.step || report->progress != last_.progress)
      limit = Deadline::after(loop, patience, stop);
    last_ = *std::move(report);
  }
  co_return last_;
}

Task<Result<RefillReport>> Refill::leave(Deadline deadline) {
  co_await renewals_.stop();
  if (!id_ || last_.step >= Step::kFilled) co_return last_;
  co_return co_await send(RefillRequest::LEAVE, deadline);
}

Task<Result<model::ReplacementId>> begin_rebuild(Connection& connection, model::TableInfo table,
                                                 Deadline deadline) {
  RefillRequest request = refill_request(table, RefillRequest::BEGIN);
  request.set_is_switch(true);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kRefill>(
      connection, std::move(request), Repeat::kAlways, deadline));
  if (response.has_id()) co_return model::ReplacementId(response.id());
  co_return make_error(ErrorCode::kUnsupportedVersion, "table {} cannot be rebuilt, because {}", table.path,
                       response.obstacle());
}

Task<Result<RefillReport>> advance_rebuild(Connection& connection, model::TableInfo table,
                                           model::ReplacementId id, Deadline deadline) {
  RefillRequest request = refill_request(table, RefillRequest::DECIDE);
  request.set_id(id.value);
  request.set_is_switch(true);
  request.set_is_rebuild(true);
  co_return read_refill_report(STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kRefill>(
      connection, std::move(request), Repeat::kAlways, deadline)));
}

Task<Result<model::RefillCut>> replacement_cut(Connection& connection, model::TableInfo table,
                                               model::ReplacementId id, Deadline deadline) {
  proto::ListReplacementsRequest request;
  set_path(request.mutable_table_path(), table.path);
  request.set_cut_of(id.value);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kListReplacements>(
      connection, std::move(request), Repeat::kAlways, deadline));
  co_return model::RefillCut::parse_json(table.table_id, response.cut());
}

}  // namespace strom::client
