#include "cli/output/report.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "json/json.h"
#include "json/object.h"

namespace strom::app {

namespace {

constexpr size_t kEntriesForWidths = 1000;

std::string cell_text(const Json& value) { return value.is_null() ? "-" : json::unquoted(value); }

}  // namespace

void Report::write_name(std::string_view name) {
  fmt::print(out_, "{}{}:", first_member_ ? "{" : ",\n ", json::print(Json(name)));
  first_member_ = false;
}

void Report::fact(std::string_view name, const Json& value) {
  if (output_ == Output::kJson) {
    write_name(name);
    fmt::print(out_, "{}", json::print(value));
  } else {
    fmt::print(out_, "{:<16} {}\n", name, cell_text(value));
  }
}

void Report::begin_list(std::string name, std::vector<std::string> columns, std::string details) {
  list_ = std::move(name);
  columns_ = std::move(columns);
  details_ = std::move(details);
  entries_ = 0;
  table_.emplace(columns_);
  if (output_ == Output::kJson) {
    write_name(list_);
    fmt::print(out_, "[");
  }
}

void Report::entry(std::vector<Json> cells, const std::vector<Json>& details) {
  ++entries_;
  if (output_ == Output::kJson) return write_entry_as_json(cells, details);
  std::vector<std::string> texts;
  if (entries_ == 1) numbers_.clear();
  for (const Json& cell : cells) {
    texts.push_back(cell_text(cell));
    if (entries_ == 1) numbers_.push_back(cell.is_number());
  }
  table_->add(std::move(texts));
  waiting_.emplace_back();
  for (const Json& detail : details) waiting_.back().push_back(json::print(detail));
  if (waiting_.size() >= kEntriesForWidths) write_table();
}

void Report::write_entry_as_json(const std::vector<Json>& cells, const std::vector<Json>& details) {
  Json object = Json::object();
  for (size_t i = 0; i < cells.size(); ++i) object[columns_[i]] = cells[i];
  if (!details_.empty()) object[details_] = details;
  fmt::print(out_, "{}{}", entries_ == 1 ? "\n  " : ",\n  ", json::print(object));
}

// The lines of the table, each with its details below.
void Report::write_table() {
  const std::string text = table_->take(numbers_);
  std::string_view rest = text;
  size_t header = static_cast<size_t>(std::ranges::count(text, '\n')) - waiting_.size();
  auto write_line = [&] {
    const size_t end = rest.find('\n') + 1;
    fmt::print(out_, "{}", rest.substr(0, end));
    rest.remove_prefix(end);
  };
  if (header > 0) fmt::print(out_, "\n");
  for (; header > 0; --header) write_line();
  for (const std::vector<std::string>& details : waiting_) {
    write_line();
    for (const std::string& detail : details) fmt::print(out_, "    {}\n", detail);
  }
  waiting_.clear();
}

void Report::end_list() {
  if (output_ == Output::kJson) {
    fmt::print(out_, "{}]", entries_ == 0 ? "" : "\n ");
    return;
  }
  if (!waiting_.empty()) write_table();
}

void Report::finish() {
  if (output_ == Output::kJson) fmt::print(out_, "{}}}\n", first_member_ ? "{" : "");
}

}  // namespace strom::app
