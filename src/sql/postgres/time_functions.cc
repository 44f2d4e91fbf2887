// The functions of dates and times that take a unit or a zone.
#include <algorithm>

#include "pgwire/datetime.h"
#include "sql/postgres/functions.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

// The first name of each unit is DuckDB's. The units up to the hour do not depend on a calendar.
constexpr std::string_view kTimeUnits[] = {"microseconds microsecond us usec usecs usecond useconds",
                                           "milliseconds millisecond ms msec msecs msecond mseconds",
                                           "second seconds s sec secs",
                                           "minute minutes m min mins",
                                           "hour hours h hr hrs",
                                           "day days d",
                                           "week weeks w",
                                           "month months mon mons",
                                           "quarter qtr",
                                           "year years y yr yrs",
                                           "decade decades dec decs",
                                           "century centuries c cent",
                                           "millennium millennia mil mils"};
constexpr std::string_view kClockUnits = "microseconds milliseconds second minute hour";
constexpr std::string_view kOtherFields =
    "epoch dow isodow doy isoyear julian timezone timezone_hour timezone_minute";

std::string unit_of(Typing& typing, const Call& call, std::string_view other_fields) {
  std::string unit = to_lower(constant_argument(typing, call, 0, "hour"));
  for (const std::string_view names : kTimeUnits) {
    if (lists_word(names, unit)) return std::string(names.substr(0, names.find(' ')));
  }
  if (!lists_word(other_fields, unit)) typing.fail("22023", fmt::format("unit \"{}\" not recognized", unit));
  return unit;
}

// Multiplying by a power of ten keeps the result exact.
Expr scaled_down(std::string_view integer, int scale) {
  const SqlType type = SqlType::numeric(13 + scale, scale);
  return expr(cast_sql(fmt::format("CAST({} AS DECIMAL(19,0)) * 0.{:0>{}}", integer, 1, scale), type.storage),
              type);
}

Expr extracted(Typing& typing, const Call& call) {
  const std::string unit = unit_of(typing, call, kOtherFields);
  Expr value = typing.plain(typing.coerce(call.arguments[1], SqlType::of(oid::kTimestamptz)));
  const Oid type = value.type.oid;
  if (type == oid::kDate && call.name == "extract" && lists_word(kClockUnits, unit))
    return typing.unsupported(fmt::format("unit \"{}\" for type date", unit));
  if (unit.starts_with("timezone") && type != oid::kTimestamptz && type != oid::kTimetz)
    return typing.unsupported(fmt::format("unit \"{}\" for type {}", unit, value.type.name()));
  // ICU counts the years before 1 in another way.
  if (type == oid::kTimestamptz && lists_word("year isoyear decade", unit))
    value.sql = cast_sql(value.sql, "TIMESTAMP");
  // DuckDB returns NULL for each part of an infinity, PostgreSQL only for those that repeat.
  const auto finite = [&](const std::string& sql) {
    if (!value.type.is_instant() || !lists_word("epoch julian year isoyear decade century millennium", unit))
      return sql;
    return fmt::format("coalesce({}, CASE WHEN isinf({}) THEN {} END)", sql, value.sql,
                       raise_sql("0A000", fmt::format("unit \"{}\" of infinity is not supported", unit)));
  };
  const auto part = [&](std::string_view name) {
    return finite(fmt::format("date_part('{}', {})", name, value.sql));
  };
  std::string sql = part(unit);
  if (unit == "epoch" && type != oid::kDate) {
    // A year of an interval has 365.25 days, and not 12 months of 30.
    const std::string years = type == oid::kInterval ? fmt::format(" + {} * 453600000000", part("year")) : "";
    sql = finite(fmt::format("epoch_us({}){}", value.sql, years));
    if (type == oid::kTimetz) sql += fmt::format(" - {} * 1000000", part("timezone"));
    if (call.name == "extract") return scaled_down(sql, 6);
    return expr(fmt::format("(CAST({} AS DOUBLE) / 1000000)", sql), oid::kFloat8);
  }
  if (unit == "julian" && type != oid::kDate) return typing.to_numeric(expr(sql, oid::kFloat8));
  if (unit == "second" || unit == "milliseconds")
    return scaled_down(part("microseconds"), unit == "second" ? 6 : 3);
  if (unit.ends_with("year") && type != oid::kInterval)
    sql = fmt::format("{0} - CAST({0} <= 0 AS INTEGER)", sql);
  if (unit == "decade" && type != oid::kInterval) sql = fmt::format("floor({} / 10)", part("year"));
  const SqlType whole = SqlType::numeric(15, 0);
  return expr(cast_sql(sql, whole.storage), whole);
}

// Returns the SQL of the name under which ICU knows the zone at the time `at`.
std::string zone_of(Typing& typing, const Expr& argument, const Expr& at) {
  const Expr zone = typing.settle(argument);
  if (zone.type.oid == oid::kInterval) return Typing::host("interval_zone", {cast_sql(zone.sql, "VARCHAR")});
  if (!zone.literal || equal_ignoring_case(*zone.literal, "msk")) {
    const std::string second = fmt::format("CAST(coalesce(epoch_us({}) // 1000000, 0) AS VARCHAR)", at.sql);
    return Typing::host("zone", {typing.convert(zone, oid::kText).sql, second,
                                 at.type.oid == oid::kTimestamp ? "'local'" : "''"});
  }
  const auto found = pgwire::SessionZone::find_in_value(*zone.literal);
  return found.ok() ? string_literal(found->icu_name())
                    : typing.fail(pgwire::diagnostic_of(found.error())).sql;
}

// Dates and literals count as timestamptz, as in PostgreSQL.
Expr instant_of(Typing& typing, const Expr& value) {
  if (value.type.is_unknown() || value.type.oid == oid::kDate)
    return typing.convert(value, oid::kTimestamptz);
  return typing.plain(value);
}

std::string truncated_sql(const std::string& unit, const std::string& sql, Oid type) {
  if (!lists_word("decade century millennium", unit) || type == oid::kInterval)
    return fmt::format("date_trunc('{}', {})", unit, sql);
  // PostgreSQL's centuries begin with the year 1, and it also rounds the years before that down.
  const std::string local = cast_sql(sql, "TIMESTAMP");
  const std::string year = fmt::format("CAST(floor((year({0}) - {1}) / {2}) * {2} + {1} AS BIGINT)", local,
                                       unit == "decade" ? 0 : 1,
                                       unit == "decade"    ? 10
                                       : unit == "century" ? 100
                                                           : 1000);
  return cast_sql(fmt::format("coalesce(make_timestamp({}, 1, 1, 0, 0, 0), {})", year, local),
                  SqlType::of(type).storage);
}

Expr truncated(Typing& typing, const Call& call) {
  const std::string unit = unit_of(typing, call, "");
  const bool has_zone = call.arguments.size() == 3;
  const Expr value =
      has_zone ? typing.convert(call.arguments[1], oid::kTimestamptz) : instant_of(typing, call.arguments[1]);
  if (value.type.oid == oid::kTime)
    return expr(truncated_sql(unit, typing.convert(value, oid::kInterval).sql, oid::kInterval),
                oid::kInterval);
  if (value.type.oid != oid::kTimestamptz || (!has_zone && !lists_word(kClockUnits, unit)))
    return expr(truncated_sql(unit, value.sql, value.type.oid), value.type);
  const std::string zone =
      has_zone ? zone_of(typing, call.arguments[2], value) : string_literal(typing.zone().icu_name());
  if (zone == "'UTC'" && !has_zone) return expr(truncated_sql(unit, value.sql, value.type.oid), value.type);
  const std::string local = fmt::format("timezone({}, {})", zone, value.sql);
  const std::string start = truncated_sql(unit, local, oid::kTimestamp);
  if (!lists_word(kClockUnits, unit)) return expr(fmt::format("timezone({}, {})", zone, start), value.type);
  // DuckDB would merge the two hours that have the same local time when daylight saving ends.
  return expr(fmt::format("CASE WHEN isfinite({0}) THEN make_timestamptz(epoch_us({0}) - epoch_us({1}) + "
                          "epoch_us({2})) ELSE {0} END",
                          value.sql, local, start),
              value.type);
}

Expr interval_of_fields(Typing& typing, const Call& call) {
  constexpr std::string_view kFields[] = {"years", "months", "weeks", "days", "hours", "mins", "secs"};
  Call whole{call.name, std::vector<Expr>(std::size(kFields), typing.constant("0", oid::kInt4))};
  for (size_t i = 0; i < call.arguments.size(); ++i) {
    const bool is_named = !call.argument_names.empty() && !call.argument_names[i].empty();
    const size_t index =
        is_named ? static_cast<size_t>(std::ranges::find(kFields, call.argument_names[i]) - kFields) : i;
    if (index >= std::size(kFields)) return typing.fail("42883", "make_interval has no such argument");
    whole.arguments[index] = call.arguments[i];
  }
  std::optional<Expr> interval = apply_rules(typing, whole);
  return interval ? *std::move(interval)
                  : typing.fail("42883", "make_interval takes integers, and a number of seconds");
}

Call by_position(Typing& typing, const Call& call) {
  std::vector<std::string_view> names{
      "year", "month", call.name == "make_date" ? "day" : "mday", "hour", "min", "sec", "timezone"};
  if (call.name == "make_time") names.erase(names.begin(), names.begin() + 3);
  names.resize(call.arguments.size());
  Call ordered{call.name, call.arguments};
  for (size_t i = 0; i < names.size(); ++i) {
    const auto found = std::ranges::find(call.argument_names, names[i]);
    if (found != call.argument_names.end()) {
      ordered.arguments[i] = call.arguments[static_cast<size_t>(found - call.argument_names.begin())];
    } else if (!call.argument_names[i].empty()) {
      typing.fail("42883", fmt::format("{} lacks its argument {}", call.name, i + 1));
    }
  }
  return ordered;
}

// Unlike after AT TIME ZONE, a zone that is only an offset counts east.
std::optional<Expr> made_timestamptz(Typing& typing, const Call& call) {
  const std::optional<Expr> local = apply_rules(
      typing, {"make_timestamp", std::vector<Expr>(call.arguments.begin(), call.arguments.begin() + 6)});
  if (!local) return std::nullopt;
  if (call.arguments.size() == 6) return typing.convert(*local, oid::kTimestamptz);
  const std::string name = typing.convert(call.arguments[6], oid::kText).sql;
  const Expr zone =
      expr(fmt::format("if(left({0}, 1) IN ('+', '-'), translate({0}, '+-', '-+'), {0})", name), oid::kText);
  return expr(fmt::format("timezone({}, {})", zone_of(typing, zone, *local), local->sql), oid::kTimestamptz);
}

}  // namespace

std::optional<Expr> time_function(Typing& typing, const Call& call) {
  const size_t count = call.arguments.size();
  if (call.name == "extract" && count == 2) return extracted(typing, call);
  if (call.name == "date_part" && count == 2) return typing.convert(extracted(typing, call), oid::kFloat8);
  if (call.name == "date_trunc" && (count == 2 || count == 3)) return truncated(typing, call);
  if (call.name == "make_interval") return interval_of_fields(typing, call);
  if (lists_word("make_date make_time make_timestamp make_timestamptz", call.name) &&
      !call.argument_names.empty())
    return call_function(typing, {call.name}, by_position(typing, call));
  if (call.name == "make_timestamptz" && (count == 6 || count == 7)) return made_timestamptz(typing, call);
  if (call.name == "current_time") return expr(cast_sql(typing.now(), "TIMETZ"), oid::kTimetz);
  if (call.name != "timezone" || count != 2) return std::nullopt;
  const Expr value = instant_of(typing, call.arguments[1]);
  const Oid type = value.type.oid == oid::kTimestamp     ? oid::kTimestamptz
                   : value.type.oid == oid::kTimestamptz ? oid::kTimestamp
                                                         : oid::kUnspecified;
  return expr(fmt::format("timezone({}, {})", zone_of(typing, call.arguments[0], value), value.sql), type);
}

}  // namespace strom::sql::postgres
