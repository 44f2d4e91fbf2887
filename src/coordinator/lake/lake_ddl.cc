// CREATE TABLE and ALTER TABLE of lake tables: the catalog first, then the metadata store. A plan that needs
// a catalog operation returns it instead of taking effect, until the event carries exactly that operation.
// A change of columns cannot be undone in the lake, so the catalog only checks it first, and applies it last.
#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "model/lake_layout.h"
#include "model/lake_warnings.h"

namespace strom::coordinator {

using async::Task;

namespace {

// The operation changes only if the dynamic configuration does, or if the lake is disabled meanwhile.
constexpr int kMaxCatalogAttempts = 3;

void log_connector_warnings(const LakeDdl& ddl) {
  const auto known = ddl.previous ? model::connector_warnings(*ddl.previous) : std::vector<std::string>();
  for (const std::string& warning : model::connector_warnings(ddl.descriptor)) {
    if (!contains(known, warning))
      log_warn("coordinator", "lake table is exposed to a connector fault table={} fault={}", ddl.path,
               warning);
  }
}

}  // namespace

Task<Status> Lake::submit_ddl(Event event, std::string client) {
  const auto* alter = std::get_if<AlterTable>(&event);
  const TableState* held = alter != nullptr ? coordinator_.state().find_table(alter->path) : nullptr;
  const bool was_held = held != nullptr && is_lake_table(*held) && held->lake && held->lake->holds_writes;
  const TableId held_id = was_held ? held->id() : TableId();
  if (!std::holds_alternative<LakeDdl>(STROM_CO_TRY(co_await coordinator_.decide(event, client)))) {
    // Disabling the lake is the operator's way to take writes again without a repair.
    const TableState* now = was_held ? coordinator_.state().find_table(held_id) : nullptr;
    if (now != nullptr && !is_lake_table(*now)) co_return co_await registry_.hold_writes(held_id, false);
    co_return Status();
  }
  const auto deadline = catalog_.deadline();
  const auto turn = co_await catalog_.turn();
  auto* create = std::get_if<CreateTable>(&event);
  std::optional<LakeDdl>& applied = create != nullptr ? create->applied : std::get<AlterTable>(event).applied;
  bool lake_follows = false;
  for (int attempt = 0;; ++attempt) {
    Result<Answer> answer = co_await coordinator_.decide(event, client);
    auto* required = answer.ok() ? std::get_if<LakeDdl>(&*answer) : nullptr;
    if (required == nullptr && lake_follows) {  // after an error too: the schema may be committed
      co_await follow_schema(applied->path);
      (void)request_sync(applied->path);  // for a snapshot with the new schema
    }
    if (!answer.ok()) co_return answer.error();
    if (required == nullptr) break;
    if (attempt == kMaxCatalogAttempts) {
      co_return make_error(ErrorCode::kUnknownServerError,
                           "table {} kept changing during the lake catalog operation; retry", required->path);
    }
    if (model::uses_lake_layout(required->descriptor))
      STROM_CO_TRY(co_await require_feature(coordinator_, model::feature::kLakeLayout));
    std::optional<LakeOperation> operation = STROM_CO_TRY(co_await operation_for(*required));
    if (!operation) continue;
    lake_follows = operation->kind == LakeOperation::Kind::kCheck;
    if (create != nullptr && create->successor_of) {
      STROM_CO_TRY(check_can_stage(*required));
      operation->kind = LakeOperation::Kind::kCheckSwitch;
    }
    STROM_CO_TRY(co_await catalog_.apply(*std::move(operation), deadline));
    applied = std::move(*required);
  }
  if (applied) log_connector_warnings(*applied);
  co_return Status();
}

}  // namespace strom::coordinator
