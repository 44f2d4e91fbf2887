#include "server/coordinator/system_database.h"

#include <algorithm>

#include "model/idempotency_table.h"
#include "model/table_options.h"

namespace strom::server {

namespace {

bool only_tunes_storage(const coordinator::AlterTable& event) {
  const auto is_storage_option = [](const model::Properties::Entry& option) {
    return option.first == model::kReplicationFactorKey || option.first == model::kLogTtlKey;
  };
  return event.reset.empty() && event.columns.empty() && !event.rescale &&
         std::ranges::all_of(event.set, is_storage_option);
}

template <class... TableEvent>
bool names_system_table(const coordinator::Event& event) {
  return (... || (std::holds_alternative<TableEvent>(event) &&
                  std::get<TableEvent>(event).path.database == model::kSystemDatabase));
}

template <class... DatabaseEvent>
bool names_system_database(const coordinator::Event& event) {
  return (... || (std::holds_alternative<DatabaseEvent>(event) &&
                  std::get<DatabaseEvent>(event).name == model::kSystemDatabase));
}

}  // namespace

bool creates_idempotency_table(const coordinator::Event& event) {
  const auto* create = std::get_if<coordinator::CreateTable>(&event);
  if (create == nullptr || create->path != model::idempotency_table_path()) return false;
  const model::TableDescriptor defined = model::idempotency_table_descriptor();
  const auto is_defined = [&](const model::Properties::Entry& option) {
    return option.first == model::kReplicationFactorKey ||
           std::ranges::find(defined.properties, option) != defined.properties.end();
  };
  const model::TableDescriptor& given = create->descriptor;
  return given.schema == defined.schema && given.distribution == defined.distribution &&
         given.partition_keys.empty() && given.properties.contains(model::kReplicationFactorKey) &&
         given.properties.size() == defined.properties.size() + 1 &&
         std::ranges::all_of(given.properties, is_defined);
}

Status check_spares_system_database(const coordinator::Event& event) {
  using namespace coordinator;
  if (creates_idempotency_table(event)) return {};
  if (names_system_database<CreateDatabase, AlterDatabase, DropDatabase>(event)) {
    return make_error(ErrorCode::kInvalidDatabase,
                      "database {} is internal, so only the servers can change it", model::kSystemDatabase);
  }
  const auto* alter = std::get_if<AlterTable>(&event);
  if (!names_system_table<CreateTable, AlterTable, DropTable>(event)) return {};
  if (alter != nullptr && only_tunes_storage(*alter)) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "the tables of {} are internal: only their '{}' and '{}' can be altered; to remove a "
                    "consumer group, use `strom group delete`",
                    model::kSystemDatabase, model::kReplicationFactorKey, model::kLogTtlKey);
}

}  // namespace strom::server
