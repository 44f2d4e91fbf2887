#include "cli/ingest/plan_output.h"

#include <fmt/ranges.h>

#include "base/display_text.h"

namespace strom::app {

namespace {

std::string planned_action_text(const model::PlannedTable& table) {
  std::string text = table.action == model::plan_action::kAppend ? "append to a log table" : table.action;
  if (!table.key.empty()) text += fmt::format(" by {} ({})", table.key_origin, fmt::join(table.key, ", "));
  if (!table.bucket_key.empty()) text += fmt::format(", bucket key ({})", fmt::join(table.bucket_key, ", "));
  if (table.estimated_rows > 0) text += fmt::format(", about {} rows", *table.estimated_rows);
  return text;
}

}  // namespace

Json table_plan_json(const std::vector<model::PlannedTable>& plan) {
  Json list = Json::array();
  for (const model::PlannedTable& table : plan) {
    Json retyped = Json::array();
    for (const model::PlannedColumn& column : table.retyped_columns)
      retyped.push_back({{"name", column.name}, {"type", column.type}});
    list.push_back({{"source", table.source},
                    {"table", table.table.empty() ? Json() : Json(table.table)},
                    {"action", table.action},
                    {"key", table.key},
                    {"key_origin", table.key_origin},
                    {"bucket_key", table.bucket_key},
                    {"excluded_columns", table.excluded_columns},
                    {"retyped_columns", std::move(retyped)},
                    {"estimated_rows", table.estimated_rows ? Json(*table.estimated_rows) : Json()},
                    {"notes", table.notes}});
  }
  return list;
}

void print_table_plan(const std::vector<model::PlannedTable>& plan) {
  if (!plan.empty()) fmt::print("plan:\n");
  const auto print_detail = [](const std::string& text) { fmt::print("    {}\n", printable(text)); };
  for (const model::PlannedTable& table : plan) {
    fmt::print("  {}: {}\n", printable(table.source), printable(planned_action_text(table)));
    if (!table.excluded_columns.empty())
      print_detail(fmt::format("left out: {}", fmt::join(table.excluded_columns, ", ")));
    for (const model::PlannedColumn& column : table.retyped_columns)
      print_detail(fmt::format("{} becomes {}", column.name, column.type));
    std::ranges::for_each(table.notes, print_detail);
  }
}

}  // namespace strom::app
