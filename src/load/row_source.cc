#include "load/row_source.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "load/evolved_type.h"
#include "model/column_fit.h"
#include "model/number_types.h"

namespace strom::load {

namespace {

constexpr size_t kListedNameBytes = 300;
constexpr size_t kMaxWarnings = 10;
// Naming one of them takes a pass over all names.
constexpr size_t kMaxIndexColumns = 32;

void warn_once(LoadNotices& notices, std::string warning) {
  if (notices.warnings.size() < kMaxWarnings && !contains(notices.warnings, warning))
    notices.warnings.push_back(std::move(warning));
}

}  // namespace

void LoadNotices::note_zeros(std::string_view text, const model::DataType& type, const std::string& column,
                             const model::DataType* whole) {
  if (!type.is_nested() && !(model::is_number(type.root) && text::has_leading_zero(text))) return;
  text::for_each_lost_zero(text, type, [&](std::string_view number, const model::DataType& part) {
    if (!leading_zeros.contains(column)) leading_zeros[column] = excerpt(number);
    if (auto path = part_path(whole != nullptr ? *whole : type, part))
      zero_paths[column].insert(*std::move(path));
  });
}

void LoadNotices::warn_of_changed_values(bool offers_evolve) {
  if (rounded_time)
    warnings.emplace_back("some times are more precise than their column, which drops the extra digits");
  for (const auto& [column, text] : leading_zeros) {
    warnings.push_back(fmt::format(
        "column {} holds numbers, so '{}' loses its leading zeros; a code needs a STRING column{}",
        excerpt(column), text, offers_evolve ? ", which --evolve makes it" : ""));
  }
}

std::vector<std::string> writable_columns(const model::Schema& schema) {
  std::vector<std::string> names;
  for (const model::Column& column : schema.columns()) {
    if (!contains(schema.auto_increment_columns(), column.name)) names.push_back(column.name);
  }
  return names;
}

std::string padded_fraction_warning(std::string_view column, std::string_view text, std::string_view remedy) {
  return fmt::format(
      "column {} is a number, so '{}' loses its trailing zero; if it is a version or a code, {}",
      excerpt(column), excerpt(text), remedy);
}

std::string quantity_of(uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string folded_name(std::string_view name) {
  std::string folded;
  for (const char c : text::trim_spaces(name)) folded += c == ' ' || c == '-' ? '_' : ascii_lower(c);
  return folded;
}

bool is_index_column(std::string_view name, size_t position) {
  return name.starts_with("__index_level_") || (position == 0 && (name.empty() || name == "Unnamed: 0"));
}

std::string index_column_name(const std::vector<std::string>& names, size_t position) {
  size_t level = 0;
  for (size_t i = 0; i < position; ++i) level += is_index_column(names[i], i) ? 1 : 0;
  std::string name = level == 0 ? std::string("row_index") : fmt::format("row_index_{}", level);
  while (std::ranges::find(names, name, folded_name) != names.end()) name += '_';
  return name;
}

bool RowCounter::is_next(std::string_view value) {
  if (next_ == 0 && value == "1") next_ = 1;
  return value == std::to_string(next_++);
}

ColumnMatcher::ColumnMatcher(model::Schema schema, const std::vector<std::string>& columns, Use use)
    : schema_(std::move(schema)), use_(use) {
  for (const std::string& name : columns) wanted_.push_back(schema_.index_of(name).value());
  expected_ = wanted_;
  for (size_t i = 0; i < schema_.columns().size(); ++i) {
    const auto [entry, added] = by_folded_name_.try_emplace(folded_name(schema_.columns()[i].name), i);
    if (!added) entry->second = std::nullopt;
  }
}

std::optional<size_t> ColumnMatcher::find(std::string_view name) const {
  if (const auto exact = schema_.index_of(name)) return exact;
  const auto found = by_folded_name_.find(folded_name(name));
  return found == by_folded_name_.end() ? std::nullopt : found->second;
}

void ColumnMatcher::note_unsupplied(LoadNotices& notices) const {
  if (use_ != Use::kAppend || notices.supplied.empty()) return;
  std::vector<std::string_view> missing;
  for (const size_t position : expected_) {
    const std::string& name = schema_.columns()[position].name;
    if (!notices.supplied[position] && !model::is_replaced_name(name)) missing.push_back(name);
  }
  if (missing.empty()) return;
  notices.warnings.push_back(
      fmt::format("the input lacks {}, which becomes null{}",
                  excerpt(fmt::to_string(fmt::join(missing, ", ")), kListedNameBytes),
                  new_table_ ? "" : "; use --columns to name the columns that it has"));
}

Status ColumnMatcher::check_missing(const std::vector<bool>& present, LoadNotices& notices) const {
  std::vector<std::string_view> missing;
  for (const size_t position : expected_) {
    if (!present[position]) missing.push_back(schema_.columns()[position].name);
  }
  if (missing.empty() || use_ == Use::kAppend) return {};
  const std::string names = excerpt(fmt::to_string(fmt::join(missing, ", ")), kListedNameBytes);
  if (use_ == Use::kChosen)
    return make_error(ErrorCode::kCorruptRecord, "the input lacks the column {}", names);
  warn_once(
      notices,
      fmt::format("the input lacks {}, which becomes null; use --columns to keep stored values", names));
  return {};
}

Result<std::vector<std::optional<size_t>>> ColumnMatcher::match(const std::vector<std::string>& names,
                                                                LoadNotices& notices) const {
  std::vector<std::optional<size_t>> positions;
  std::vector<bool> present(schema_.columns().size());
  notices.supplied.resize(present.size());
  size_t indexes = 0;
  for (const std::string& name : names) {
    std::optional<size_t> position = find(name);
    const bool index = !position && is_index_column(name, positions.size());
    if (index && ++indexes > kMaxIndexColumns) {
      return make_error(ErrorCode::kCorruptRecord, "the input has more than {} unnamed index columns",
                        kMaxIndexColumns);
    }
    if (index) position = find(index_column_name(names, positions.size()));
    if (position && present[*position]) {
      return make_error(ErrorCode::kCorruptRecord, "the column '{}' appears twice", excerpt(name));
    }
    if (position) {
      present[*position] = true;
      notices.supplied[*position] = true;
    } else if (use_ != Use::kChosen && index) {
      warn_once(
          notices,
          fmt::format("ignoring the input's unnamed index column; to keep it, give the table a column {}",
                      index_column_name(names, positions.size())));
    } else if (use_ != Use::kChosen) {
      if (!is_utf8(name)) {
        return make_error(
            ErrorCode::kCorruptRecord,
            "the column name '{}' is not UTF-8; give the encoding, such as --encoding windows-1252",
            excerpt(name));
      }
      notices.misfit = name;
      std::vector<std::string_view> valid;
      for (const model::Column& column : schema_.columns()) valid.push_back(column.name);
      return make_error(ErrorCode::kCorruptRecord,
                        "the table has no column '{}'; valid columns: {}; --columns reads only some",
                        excerpt(name), excerpt(fmt::to_string(fmt::join(valid, ", ")), kListedNameBytes));
    }
    positions.push_back(position && contains(wanted_, *position) ? position : std::nullopt);
  }
  STROM_TRY(check_missing(present, notices));
  return positions;
}

}  // namespace strom::load
