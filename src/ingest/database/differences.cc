#include "ingest/database/differences.h"

#include <algorithm>

#include "ingest/database/columns.h"
#include "text/value_text.h"

namespace strom::ingest::database {

namespace {

// Unlike key_text(), this shortens no value.
std::vector<std::string> exact_key(const format::RowValue& row, const model::Schema& schema) {
  std::vector<std::string> key;
  key.reserve(schema.primary_key().size());
  for (const std::string& name : schema.primary_key())
    key.push_back(text::value_text(row.fields[*schema.index_of(name)], schema.find(name)->type));
  return key;
}

}  // namespace

format::RowValue key_values(const format::RowValue& row, const model::Schema& schema) {
  format::RowValue key;
  for (const std::string& name : schema.primary_key())
    key.fields.push_back(row.fields[*schema.index_of(name)]);
  return key;
}

void Differences::compare(format::RowValue row, const std::optional<format::RowValue>& target,
                          const model::Schema& schema) {
  STROM_CHECK(!target || target->fields.size() == row.fields.size(), "compared rows have one schema");
  std::vector<int32_t> columns;
  for (size_t i = 0; i < row.fields.size(); ++i) {
    if (!target || target->fields[i] != row.fields[i]) columns.push_back(static_cast<int32_t>(i));
  }
  if (columns.empty()) return;
  Key key = exact_key(row, schema);
  rows_.insert_or_assign(std::move(key),
                         Row{target ? Kind::kDifferent : Kind::kMissing, std::move(row), std::move(columns)});
}

void Differences::add_extra(format::RowValue row, const model::Schema& schema) {
  Key key = exact_key(row, schema);
  rows_.insert_or_assign(std::move(key), Row{Kind::kExtra, std::move(row)});
}

void Differences::overwrite(const format::RowValue& row, std::span<const int32_t> columns,
                            const model::Schema& schema) {
  Key key = exact_key(row, schema);
  erase_columns(key, columns);
  if (recorded_ && recorded_->size() == kMaxRecordedChanges) recorded_.reset();
  if (recorded_) recorded_->emplace_back(std::move(key), std::vector(columns.begin(), columns.end()));
}

void Differences::erase_columns(const Key& key, std::span<const int32_t> columns) {
  const auto found = rows_.find(key);
  if (found == rows_.end()) return;
  Row& row = found->second;
  row.changed = true;
  std::erase_if(row.columns, [&](int32_t column) { return std::ranges::count(columns, column) > 0; });
  if (row.columns.empty()) rows_.erase(found);
}

void Differences::replay_recording() {
  if (!recorded_) return;
  for (const auto& [key, columns] : *recorded_) erase_columns(key, columns);
  recorded_.reset();
}

int64_t Differences::count(Kind kind) const {
  return std::ranges::count_if(rows_, [kind](const auto& entry) { return entry.second.kind == kind; });
}

std::string Differences::describe_first(const model::Schema& schema) const {
  STROM_CHECK(!empty(), "there is a difference to describe");
  const Row& row = rows_.begin()->second;
  const std::string key = key_text(row.values, schema);
  if (row.kind != Kind::kDifferent) return "the row with " + key;
  return fmt::format("column '{}' of the row with {}",
                     schema.columns()[static_cast<size_t>(row.columns.front())].name, key);
}

std::vector<Differences::Repair> Differences::take_repairs(const model::Schema& schema) {
  std::vector<Repair> repairs;
  repairs.reserve(rows_.size());
  for (auto& [key, row] : rows_) {
    // A batch has one set of columns, so rows are written whole where that gives the same result.
    Repair& repair = repairs.emplace_back(Repair{row.kind, std::move(row.values), {}});
    if (!row.changed) continue;
    for (size_t i = 0; i < repair.row.fields.size(); ++i) {
      const auto column = static_cast<int32_t>(i);
      if (std::ranges::count(row.columns, column) > 0 ||
          std::ranges::count(schema.primary_key(), schema.columns()[i].name) > 0) {
        repair.columns.push_back(column);
      } else {
        repair.row.fields[i] = format::Value();
      }
    }
  }
  clear();
  return repairs;
}

}  // namespace strom::ingest::database
