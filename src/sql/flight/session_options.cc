#include "sql/flight/session_options.h"

#include "base/strings.h"
#include "columnar/arrow_status.h"
#include "model/table_path.h"
#include "sql/flight/calls.h"
#include "sql/sql_engine.h"

namespace strom::sql {

namespace {

using CallContext = arrow::flight::ServerCallContext;
using OptionError = arrow::flight::SetSessionOptionErrorValue;

constexpr std::string_view kSchemaCookie = "strom_schema";
constexpr std::string_view kZoneCookie = "strom_time_zone";
constexpr std::string_view kProbeCookie = "strom_cookies";
constexpr size_t kMaxZoneNameBytes = 64;

// Empty if the call has no such cookie.
std::string_view flight_cookie(const CallContext& context, std::string_view name) {
  const auto [begin, end] = context.incoming_headers().equal_range("cookie");
  for (auto header = begin; header != end; ++header) {
    for (const std::string_view cookie : split(header->second, ';')) {
      if (cookie.starts_with(name) && cookie.substr(name.size()).starts_with('='))
        return trim(cookie.substr(name.size() + 1), "\" ");
    }
  }
  return "";
}

// An empty value deletes the cookie.
void set_flight_cookie(const CallContext& context, std::string_view name, std::string_view value) {
  context.AddHeader("set-cookie", fmt::format("{}={}{}", name, value, value.empty() ? "; Max-Age=0" : ""));
}

// Returns nullopt if the option was set. An empty value restores the default.
Result<std::optional<OptionError>> set_session_option(const CallContext& context, const std::string& name,
                                                      const std::string& value, const FlightCaller& caller,
                                                      FlightStatements& statements) {
  const std::optional<OptionError> invalid = OptionError::kInvalidValue;
  if (name == "catalog") return value.empty() || value == kCatalogName ? std::nullopt : invalid;
  const bool is_schema = name == "schema" || name == "database";
  if (!is_schema && name != "time_zone" && name != "timezone")
    return std::optional(OptionError::kInvalidName);
  // ADBC would lose the option silently. It has had the probe, because it asks for SqlInfo when it connects.
  if (flight_header(context, "user-agent").contains("ADBC") && flight_cookie(context, kProbeCookie).empty()) {
    return make_error(
        kQueryInvalid,
        "session options need cookies; connect with adbc.flight.sql.rpc.with_cookie_middleware=true");
  }
  if (!value.empty() && is_schema && !model::TablePath{value, "t"}.validate().ok()) return invalid;
  if (!value.empty() && !is_schema) {
    const auto is_plain = [](char c) {
      return std::isalnum(static_cast<uint8_t>(c)) != 0 || std::string_view("/_+-:").contains(c);
    };
    if (value.size() > kMaxZoneNameBytes || !std::ranges::all_of(value, is_plain)) return invalid;
    const auto tried =
        statements.describe(caller, {.database = caller.database, .sql = "SELECT 1", .time_zone = value});
    if (tried.code() == kQueryInvalid) return invalid;
    if (!tried.ok()) return tried.error();
  }
  set_flight_cookie(context, is_schema ? kSchemaCookie : kZoneCookie, value);
  return std::optional<OptionError>();
}

Result<std::string> set_session_options(const CallContext& context, std::string_view body,
                                        const FlightCaller& caller, FlightStatements& statements) {
  const auto request =
      STROM_TRY(columnar::from_arrow(arrow::flight::SetSessionOptionsRequest::Deserialize(body)));
  arrow::flight::SetSessionOptionsResult result;
  for (const auto& [name, value] : request.session_options) {
    const auto* text = std::get_if<std::string>(&value);
    std::optional<OptionError> error = OptionError::kInvalidValue;
    if (text != nullptr || std::holds_alternative<std::monostate>(value))
      error = STROM_TRY(set_session_option(context, to_lower(name), text ? *text : "", caller, statements));
    if (error) result.errors[name] = {*error};
  }
  return columnar::from_arrow(result.SerializeToString());
}

}  // namespace

void apply_session_options(const CallContext& context, FlightCaller& caller) {
  for (const std::string_view name :
       {flight_header(context, "database"), flight_cookie(context, kSchemaCookie)}) {
    if (!name.empty()) caller.database = name;
  }
  for (const std::string_view name :
       {flight_header(context, "time_zone"), flight_cookie(context, kZoneCookie)}) {
    if (!name.empty()) caller.time_zone = name;
  }
}

void probe_cookies(const CallContext& context) { set_flight_cookie(context, kProbeCookie, "1"); }

bool is_session_action(std::string_view type) {
  return type == "SetSessionOptions" || type == "GetSessionOptions" || type == "CloseSession";
}

Result<std::string> run_session_action(const CallContext& context, std::string_view type,
                                       std::string_view body, const FlightCaller& caller,
                                       FlightStatements& statements) {
  if (type == "SetSessionOptions") return set_session_options(context, body, caller, statements);
  if (type == "GetSessionOptions") {
    arrow::flight::GetSessionOptionsResult result;
    result.session_options["catalog"] = std::string(kCatalogName);
    result.session_options["schema"] = caller.database;
    result.session_options["time_zone"] = caller.time_zone;
    return columnar::from_arrow(result.SerializeToString());
  }
  for (const std::string_view name : {kSchemaCookie, kZoneCookie}) set_flight_cookie(context, name, "");
  return columnar::from_arrow(
      arrow::flight::CloseSessionResult(arrow::flight::CloseSessionStatus::kClosed).SerializeToString());
}

}  // namespace strom::sql
