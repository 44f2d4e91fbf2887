// The routes that drop tables, and that list, undrop and purge dropped ones.
#include "client/dropped_tables.h"

#include "admin/drop_notices.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Json dropped_table_json(const client::DroppedTable& table) {
  const auto size = [](std::optional<int64_t> bytes) { return bytes ? Json(*bytes) : Json(); };
  return {{"database", table.path.database},
          {"table", table.path.table},
          {"id", std::to_string(table.id.value)},
          {"dropped", table.dropped.value},
          {"deadline", table.deadline ? Json(table.deadline->value) : Json()},
          {"incomplete", table.incomplete},
          {"lake", table.has_lake},
          {"local_bytes", size(table.local_bytes)},
          {"remote_bytes", size(table.remote_bytes)}};
}

Json dropped_tables_json(std::span<const client::DroppedTable> tables) {
  Json list = Json::array();
  for (const client::DroppedTable& table : tables) list.push_back(dropped_table_json(table));
  return list;
}

std::optional<model::TableId> optional_table_id(std::optional<int64_t> id) {
  return id ? std::optional(model::TableId(*id)) : std::nullopt;
}

}  // namespace

ApiTask drop_table(ApiCall& call) {
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  const client::DropOptions options{.purge = STROM_CO_TRY(call.choice("purge", {"false", "true"})) == "true",
                                    .id = optional_table_id(STROM_CO_TRY(call.integer64("id", 0)))};
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  if (options.id) {
    const auto table = STROM_CO_TRY(co_await call.table());
    if (table.table_id != *options.id) {
      co_return make_error(ErrorCode::kTableAlreadyExist,
                           "table {} has ID {}, expected {}; nothing was dropped", path, table.table_id,
                           *options.id);
    }
  }
  const auto outcome = STROM_CO_TRY(co_await client::drop_table(*connection, path, options, call.deadline));
  co_return Json{{"database", path.database},
                 {"table", path.table},
                 {"warnings", Json::array()},
                 {"notices", admin::drop_notices(outcome, options.purge, "an undrop")},
                 {"dropped", outcome.tables.empty() ? Json() : dropped_table_json(outcome.tables.front())}};
}

ApiTask list_dropped_tables(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  auto tables =
      STROM_CO_TRY(co_await client::list_dropped_tables(*connection, call.text("database"), call.deadline));
  const std::string search = to_lower(call.text("search").value_or(""));
  std::erase_if(tables,
                [&](const auto& table) { return !to_lower(table.path.to_string()).contains(search); });
  Json body = page.describe(tables.size());
  Json& list = body["tables"] = Json::array();
  for (const client::DroppedTable& table : page.of(tables)) {
    const bool may_drop = call.allows(auth::Operation::kDrop, auth::Resource::table(table.path));
    const bool may_create =
        call.allows(auth::Operation::kCreate, auth::Resource::database(table.path.database));
    list.push_back(dropped_table_json(table));
    list.back()["can"] = {{"undrop", may_drop && may_create}, {"purge", may_drop}};
  }
  co_return body;
}

ApiTask undrop_table(ApiCall& call) {
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  const JsonBody body(call.request.body, {"id", "accept_loss"});
  const std::optional<std::string> text = body.optional_text("id");
  const auto id = text ? parse_integer<int64_t>(*text, 0) : std::nullopt;
  if (text && !id) body.reject("id", "expected the digits of a table ID");
  const client::UndropOptions options{optional_table_id(id),
                                      body.optional_boolean("accept_loss").value_or(false)};
  STROM_CO_TRY(body.status());
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto undropped =
      STROM_CO_TRY(co_await client::undrop_table(*connection, path, options, call.deadline));
  co_return Json{{"database", path.database},
                 {"table", path.table},
                 {"id", std::to_string(undropped.table.id.value)},
                 {"warnings", admin::undrop_notices(undropped)}};
}

ApiTask purge_table(ApiCall& call) {
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  const auto id = optional_table_id(STROM_CO_TRY(call.integer64("id", 0)));
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto purged = STROM_CO_TRY(co_await client::purge_table(*connection, path, id, call.deadline));
  co_return Json{{"tables", dropped_tables_json(purged)},
                 {"warnings", admin::drop_notices({.tables = purged}, true, "")}};
}

}  // namespace strom::http
