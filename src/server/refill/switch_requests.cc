// STROM_REFILL: the part of Refills that serves a statement which replaces the table itself. Its client
// creates the successor.
#include "server/refill/refills.h"

namespace strom::server {

using async::Task;
using coordinator::TableState;
using proto::RefillRequest;
using proto::RefillResponse;

Task<Result<RefillResponse>> Refills::serve_switch(Statement statement, RefillRequest::Action action,
                                                   std::string client) {
  if (action == RefillRequest::BEGIN) co_return co_await begin(statement, std::move(client));
  if (action == RefillRequest::LEAVE) {
    if (Lease* lease = find_lease(statement)) lease->has_left = true;
    // The event follows a decision that is being committed.
    STROM_CO_TRY(
        co_await coordinator_.submit(coordinator::DropTable{statement.path, true, model::TableId(-1)}));
  } else if (!is_switched(statement)) {
    STROM_CO_TRY(renew(statement));
    if (action == RefillRequest::DECIDE) co_return co_await decide_switch(statement, std::move(client));
  }
  co_return report_switch(statement);
}

bool Refills::is_switched(const Statement& statement) const {
  if (!statement.successor) return false;
  const TableState* table = state_.find_table(*statement.successor);
  const auto dropped = state_.dropped.find(*statement.successor);
  if (dropped != state_.dropped.end()) table = &dropped->second.table;
  return table != nullptr && table->path == statement.path;
}

RefillResponse Refills::report_switch(const Statement& statement) const {
  RefillResponse response;
  response.set_step(is_switched(statement) ? RefillResponse::DONE : RefillResponse::BUILDING);
  if (response.step() != RefillResponse::DONE) return response;
  if (auto record = replacements_.find_switch(statement.path, statement.id))
    *response.mutable_record() = *std::move(record);
  if (std::string warning = backup_warning(statement); !warning.empty())
    response.set_warning(std::move(warning));
  return response;
}

// It replaces whichever table has the name by now.
Task<Result<RefillResponse>> Refills::decide_switch(Statement statement, std::string client) {
  Secured secured = STROM_CO_TRY(co_await secure_successor(statement));
  if (secured.early) co_return *std::move(secured.early);
  STROM_CO_TRY(co_await coordinator_.until_leads());
  if (is_switched(statement)) co_return report_switch(statement);
  const TableState* table = state_.find_table(statement.path);
  if (table == nullptr)
    co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped during the statement",
                         statement.path);
  const model::TableId replaced = table->id();
  const Status switched = co_await dropped_.switch_to_successor(
      {statement.path, replaced, secured.successor, replacements_.begin_keeping(statement.id)},
      [this, &statement] { return renew(statement); }, std::move(client));
  // The client asks again after another statement's switch.
  table = state_.find_table(statement.path);
  if (table == nullptr || table->id() == replaced) STROM_CO_TRY(Status(switched));
  co_return report_switch(statement);
}

}  // namespace strom::server
