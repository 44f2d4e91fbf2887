// GET /api/v1/tables/{database}/{table}/engines
#include "admin/lake_engines.h"
#include "http/api/routes.h"
#include "http/gate.h"

namespace strom::http {

ApiTask list_engines(ApiCall& call) {
  const std::string own = fmt::format("{}://{}/iceberg", uses_https(call.host) ? "https" : "http",
                                      call.request.header("host").value_or(""));
  const std::string url = STROM_CO_TRY(admin::parse_catalog_url(call.text("catalog_url").value_or(own)));
  const auto table = STROM_CO_TRY(co_await call.table());
  const admin::LakeEngines engines = admin::lake_engines(table, {url, is_secured(call.host)});
  co_return admin::lake_engines_json(engines);
}

}  // namespace strom::http
