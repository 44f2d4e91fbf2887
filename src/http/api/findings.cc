// GET /api/v1/doctor: the findings of `strom doctor` with its default thresholds.
#include "doctor/examine.h"
#include "http/api/routes.h"

namespace strom::http {

ApiTask list_findings(ApiCall& call) {
  constexpr async::Duration kRequestTimeout = std::chrono::seconds(5);
  client::Connection* connection =
      STROM_CO_TRY(co_await call.session.connection(call.within(kRequestTimeout)));
  const auto findings =
      STROM_CO_TRY(co_await doctor::examine(*connection, {}, kRequestTimeout, call.deadline));
  Json body;
  Json& list = body["findings"] = Json::array();
  for (const doctor::Finding& finding : findings) {
    if (finding.level == doctor::Level::kAdvice) continue;
    list.push_back({{"level", doctor::to_string(finding.level)},
                    {"check", finding.check},
                    {"message", finding.message},
                    {"remedy", finding.remedy}});
  }
  co_return body;
}

}  // namespace strom::http
