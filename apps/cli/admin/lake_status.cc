// strom lake status: the coordinator's view of each table, and the lag that its leaders report.
#include "admin/lake_worker.h"
#include "base/quantity.h"
#include "cli/admin/lake_commands.h"
#include "cli/admin/lake_snippets.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"

namespace strom::app {

using client::LakeStatus;
using client::LakeTableStatus;

namespace {

// A leaderless bucket must not hold up the report on all tables.
constexpr auto kLakeLagTimeout = std::chrono::seconds(5);

struct LakeTableLag {
  int64_t rows = 0;
  Millis age{0};
};

Result<LakeTableLag> lake_table_lag(Session& session, const model::TablePath& path) {
  client::LakeClient lake(session.connection());
  const auto buckets = STROM_TRY(session.run([&](async::Deadline until) {
    return lake.lag(path, until.earlier(session.connection().loop().now() + kLakeLagTimeout));
  }));
  LakeTableLag lag;
  for (const auto& [bucket, one] : buckets) {
    lag.rows += one.rows();
    lag.age = std::max(lag.age, one.age);
  }
  return lag;
}

double lake_seconds(Millis duration) { return std::chrono::duration<double>(duration).count(); }

Json lake_time_json(std::optional<model::Timestamp> time) {
  return json_of(time.value_or(model::kNoTimestamp));
}

Json lake_text_json(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json lake_table_json(const LakeTableStatus& table, const Result<LakeTableLag>& lag) {
  Json offsets = Json::array();
  for (const auto& [bucket, offset] : table.offsets) {
    offsets.push_back({{"bucket", bucket.bucket.value}, {"offset", offset.value}});
    if (bucket.partition) offsets.back()["partition_id"] = bucket.partition->value;
  }
  return {{"table", table.path.to_string()},
          {"table_id", table.table.value},
          {"format", table.format},
          {"location", table.location},
          {"state", to_string(table.state)},
          {"freshness_seconds", lake_seconds(table.freshness)},
          {"snapshot", table.snapshot_id ? Json(*table.snapshot_id) : Json()},
          {"last_commit", lake_time_json(table.commit_time)},
          {"last_round", lake_time_json(table.round_time)},
          {"lag_rows", lag.ok() ? Json(lag->rows) : Json()},
          {"lag_seconds", lag.ok() ? Json(lake_seconds(lag->age)) : Json()},
          {"worker", lake_text_json(table.worker)},
          {"failures", table.failures},
          {"last_error", lake_text_json(table.error)},
          {"last_error_time", lake_time_json(table.error_time)},
          {"unverified", lake_text_json(table.unverified)},
          {"refuses_writes", table.holds_writes},
          {"offsets", std::move(offsets)}};
}

std::string lake_time_text(std::optional<model::Timestamp> time) { return time ? time_text(*time) : "-"; }

std::vector<std::string> lake_table_cells(const LakeTableStatus& table, const Result<LakeTableLag>& lag) {
  return {table.path.to_string(),
          table.format,
          std::string(to_string(table.state)),
          table.snapshot_id ? std::to_string(*table.snapshot_id) : "-",
          lag.ok() ? std::to_string(lag->rows) : "-",
          lag.ok() ? fmt::format("{:.1f}", lake_seconds(lag->age)) : "-",
          lake_time_text(table.commit_time),
          table.failures > 0 ? table.error : table.unverified};
}

std::vector<std::string> lake_table_header() {
  return {"table", "format", "state", "snapshot", "lag rows", "lag seconds", "last commit", "error"};
}

std::string lake_table_details(const LakeTableStatus& table, const Result<LakeTableLag>& lag) {
  std::string text;
  const auto add = [&text](std::string_view name, std::string_view value) {
    text += fmt::format("{:<13}{}\n", name, value.empty() ? "-" : value);
  };
  const std::vector<std::string> names = lake_table_header();
  const std::vector<std::string> cells = lake_table_cells(table, lag);
  for (size_t i = 0; i + 1 < names.size(); ++i) add(names[i], cells[i]);
  add("last round", lake_time_text(table.round_time));
  add("freshness", format_duration(table.freshness));
  add("location", table.location);
  add("worker", table.worker);
  add("last error", table.error_time ? fmt::format("{} {}", time_text(*table.error_time), table.error) : "");
  add("unverified", table.unverified);
  return text;
}

}  // namespace

Status print_lake_status(Session& session, const std::optional<model::TablePath>& path,
                         const std::string& catalog_url, Output output) {
  client::LakeClient lake(session.connection());
  const LakeStatus status =
      STROM_TRY(session.run([&](async::Deadline until) { return lake.status(path, until); }));
  Json tables = Json::array();
  TextTable list(lake_table_header());
  std::string details;
  std::string missing;
  for (const LakeTableStatus& table : status.tables) {
    const Result<LakeTableLag> lag = lake_table_lag(session, table.path);
    if (!lag.ok())
      fmt::print(stderr, "warning: the lag of {} is unknown: {}\n", table.path, lag.error().message);
    tables.push_back(lake_table_json(table, lag));
    list.add(lake_table_cells(table, lag));
    details = lake_table_details(table, lag);
    if (missing.empty()) missing = admin::missing_lake_worker(status, table);
    if (!path) continue;
    const auto found = read_lake_engines(session, *path, catalog_url);
    const auto engines =
        found.ok() ? *found
                   : admin::LakeEngines{.notes = {fmt::format("No snippets: {}.", found.error().message)}};
    tables.back()["engines"] = admin::lake_engines_json(engines);
    details += lake_engines_text(engines);
  }
  if (output == Output::kJson) {
    const Json json{{"tiering", status.builtin ? "builtin" : "external"},
                    {"worker_last_seen", lake_time_json(status.worker_seen)},
                    {"worker_error", lake_text_json(missing)},
                    {"tables", std::move(tables)}};
    return print_json(json);
  }
  if (!missing.empty()) fmt::print(stderr, "warning: {}\n", missing);
  return write_out(stdout, path ? details : list.take({false, false, false, true, true, true, false, false}));
}

}  // namespace strom::app
