// /api/v1/statements: lists and cancels the SQL statements of all servers.
#include "client/statements.h"

#include "admin/statement_cancel.h"
#include "base/display_text.h"
#include "base/parse_integer.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Json statement_json(const client::StatementInfo& statement) {
  const auto text = [](const std::string& value) { return json_if(!value.empty(), value); };
  return {{"id", std::to_string(statement.id)},
          {"user", text(statement.user)},
          {"state", statement.state},
          {"age_ms", statement.age.count()},
          {"interface", statement.interface},
          {"server", statement.server.to_string()},
          {"client", text(statement.client)},
          {"sql", text(statement.sql)},
          {"database", text(statement.database)},
          {"application", text(statement.application)},
          {"started", json_if(statement.start_ms != 0, statement.start_ms)}};
}

}  // namespace

ApiTask list_statements(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const bool all = STROM_CO_TRY(call.choice("all", {"false", "true"})) == "true";
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto found = STROM_CO_TRY(co_await client::list_statements(connection, all, call.deadline));
  for (const std::string& warning : found.warnings)
    call.missing.push_back(fmt::format("The list is incomplete: {}.", warning));
  Json body = page.describe(found.statements.size());
  body["missing"] = call.missing;
  Json& list = body["statements"] = Json::array();
  for (const client::StatementInfo& statement : page.of(found.statements))
    list.push_back(statement_json(statement));
  co_return body;
}

ApiTask cancel_statement(ApiCall& call) {
  const JsonBody body(call.request.body, {"id", "end_session"});
  const std::string given = body.text("id");
  const bool end_session = body.optional_boolean("end_session").value_or(false);
  STROM_CO_TRY(body.status());
  const auto id = parse_integer<int32_t>(given, 1, INT32_MAX);
  if (!id) {
    co_return make_error(ErrorCode::kInvalidConfig, "invalid id '{}'; expected an integer from 1 to {}",
                         excerpt(given), INT32_MAX);
  }
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto idle =
      STROM_CO_TRY(co_await admin::cancel_statement(connection, *id, end_session, call.deadline));
  co_return Json{{"warnings", idle ? Json::array({*idle}) : Json::array()}};
}

}  // namespace strom::http
