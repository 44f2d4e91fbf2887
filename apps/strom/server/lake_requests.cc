#include "strom/server/lake_requests.h"

#include <nlohmann/json.hpp>

namespace strom::app {

std::string lake_table_request(nlohmann::json request, const model::TableInfo& table,
                               const model::Properties& options) {
  const auto registration = model::TableRegistration::make(table.table_id, table.descriptor(),
                                                           table.remote_data_dir, table.created);
  request["database"] = table.path.database;
  request["table"] = table.path.table;
  request["registration"] = registration.value().to_json();
  request["schema_id"] = table.schema_id.value;
  request["schema"] = table.schema.to_json();
  request["options"] = nlohmann::json::object();
  for (const auto& [key, value] : options) request["options"][key] = value;
  return request.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace strom::app
