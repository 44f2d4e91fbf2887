#include "strom/server/lake_requests.h"

namespace strom::app {

std::string child_request(process::Message request, const model::Properties& options) {
  request["options"] = process::Message::object();
  for (const auto& [key, value] : options) request["options"][key] = value;
  return json::print(request) + '\n';
}

std::string lake_table_request(process::Message request, const model::TableInfo& table,
                               const model::Properties& options) {
  const auto registration = model::TableRegistration::make(table.table_id, table.descriptor(),
                                                           table.remote_data_dir, table.created);
  request["database"] = table.path.database;
  request["table"] = table.path.table;
  request["registration"] = registration.value().to_json();
  request["schema_id"] = table.schema_id.value;
  request["schema"] = table.schema.to_json();
  return child_request(std::move(request), options);
}

}  // namespace strom::app
