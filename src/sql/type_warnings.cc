#include "sql/type_warnings.h"

#include <tuple>

#include "base/contains.h"
#include "model/logical_type.h"
#include "pgwire/logical_values.h"
#include "sql/postgres/tokens.h"

namespace strom::sql {

namespace {

// A star may read any column.
bool reads_column(const SqlTokens& tokens, const std::string& column) {
  for (size_t i = 0; i < tokens.size(); ++i) {
    const bool is_star =
        tokens[i].word == "*" && i > 0 && postgres::lists_word("SELECT DISTINCT , .", tokens[i - 1].word);
    if (is_star || (i == 0 && tokens[i].word == "FROM") || equal_ignoring_case(tokens[i].name(), column))
      return true;
  }
  return false;
}

// Finds the places where DuckDB's operators treat a converted column otherwise than its source does. It only
// sees tokens, so it may warn needlessly, and misses a comparison of an alias with another column.
class ComparisonSearch {
 public:
  ComparisonSearch(const SqlTokens& tokens, const model::LogicalType& type) : tokens_(tokens), type_(type) {}

  bool finds(const std::string& column) {
    if (!reads_column(tokens_, column)) return false;
    for (size_t i = 0; i < tokens_.size(); ++i)
      removes_duplicates_ |= is(i, "DISTINCT UNION INTERSECT EXCEPT") && !is(i + 1, "ALL FROM");
    std::vector<std::tuple<std::string_view, bool, bool>> outer;
    for (size_t i = 0; i < tokens_.size(); ++i) {
      if (is(i, "(")) {
        outer.emplace_back(clause_, is_in_extreme_, is_in_quantifier_);
        is_in_quantifier_ |= is_quantifier(i - 1);
        is_in_extreme_ = is(i - 1, "GREATEST LEAST") || (is_in_extreme_ && !is(i - 1, "CAST_TO_TYPE"));
      }
      if (is(i, ")") && !outer.empty()) {
        std::tie(clause_, is_in_extreme_, is_in_quantifier_) = outer.back();
        outer.pop_back();
      }
      if (is(i, "SELECT FROM WHERE ON USING HAVING QUALIFY GROUP PARTITION ORDER SET") &&
          !is(i - 1, "DISTINCT"))
        clause_ = tokens_[i].word;
      if (is_text(i)
              ? is_misread(i)
              : tokens_[i].is_word() && equal_ignoring_case(tokens_[i].name(), column) && is_misused(i))
        return true;
    }
    return false;
  }

 private:
  using enum model::LogicalType::Kind;
  static constexpr std::string_view kRanges = "< > <= >= BETWEEN";

  // An index before the first token wraps around.
  bool is(size_t i, std::string_view words) const {
    return i < tokens_.size() && postgres::lists_word(words, tokens_[i].word);
  }
  bool is_text(size_t i) const {
    return i < tokens_.size() && tokens_[i].kind == SqlToken::Kind::kString && !is(i + 1, "::");
  }
  bool is_quantifier(size_t i) const { return is(i, "ANY SOME ALL") && is(i - 1, "= == <> != < > <= >="); }
  // Whether the operand that has these tokens is ordered against another.
  bool is_ordered(size_t first, size_t last) const {
    return is(last + 1, kRanges) || is(first - 1, kRanges) ||
           (is(last + 1, "NOT") && is(last + 2, "BETWEEN")) ||
           (is(first - 1, "AND") && is(first - 3, "BETWEEN")) || is_in_extreme_;
  }

  // A constant counts wherever it is, because the column may have an alias there.
  bool is_misread(size_t at) const {
    const std::string_view quoted = tokens_[at].text;
    const std::string_view text = quoted.substr(1, std::max<size_t>(quoted.size(), 2) - 2);
    if (type_.kind == kChar) {
      const size_t length = text.find_last_not_of(' ') + 1;
      return length < text.size() &&
             std::cmp_less_equal(count_characters(text.substr(0, length)), type_.length) &&
             !is(at - 1, "||") && !is(at + 1, "||") &&
             text.find_first_not_of(" ,;:-|/") != std::string_view::npos;
    }
    if (type_.kind == kNumeric) {
      const Result<std::string> number = pgwire::canonical_text(type_, text);
      model::LogicalType wider{.kind = kNumeric, .scale = std::min(type_.scale, model::kMaxComputedScale)};
      return number.ok() && wider.cover(*number);
    }
    if (type_.kind != kEnum) return false;
    const bool is_label = contains(type_.labels, text);
    if (type_.collation.empty()) return is_label && is_ordered(at, at);
    return !is_label && std::ranges::any_of(type_.labels, [&](const std::string& label) {
      return model::fold_text(label, type_.fold()) == model::fold_text(text, type_.fold());
    });
  }

  bool is_misused(size_t at) const {
    const size_t first = is(at - 1, ".") ? at - 2 : at;
    const bool has_range = is_ordered(first, at);
    const bool has_extreme = is(first - 1, "(") && is(first - 2, "MIN MAX") && is(at + 1, ")");
    const bool meets_text = is_text(at + 2) || is_text(first - 2);
    if (type_.kind == kEnum)
      return type_.collation.empty() ? has_range && meets_text : has_extreme || (has_range && !meets_text);
    if (type_.fold() != model::Fold::kNone && (is_in_extreme_ || is_in_quantifier_ || is_quantifier(at + 2)))
      return true;
    if (type_.kind == kChar) {
      const size_t like = is(at + 1, "NOT") ? at + 2 : at + 1;
      return is(like, "LIKE ILIKE") && !(is_text(like + 1) && tokens_[like + 1].text.ends_with("%'"));
    }
    if (type_.kind != kJsonb && type_.kind != kOther) return false;
    if (is(at + 1, "->") && is(at + 3, kRanges)) return true;
    if (is(at + 1, "-> ->> ::") || (is(at + 1, "IS") && !is(at + 2, "DISTINCT") && !is(at + 3, "DISTINCT")) ||
        (is(first - 1, "(") && first > 1 &&
         (is(first - 2, "CAST") || tokens_[first - 2].word.starts_with("JSON"))))
      return false;
    if (has_range || has_extreme || clause_ == "ORDER") return true;
    if (type_.kind == kOther || postgres::lists_word("FROM SET", clause_) || clause_.empty()) return false;
    return clause_ != "SELECT" || removes_duplicates_ || is(at + 1, "= <> != IN") || is(first - 1, "= <> !=");
  }

  const SqlTokens& tokens_;
  const model::LogicalType& type_;
  bool removes_duplicates_ = false;
  bool is_in_extreme_ = false;  // within the arguments of GREATEST or LEAST
  bool is_in_quantifier_ = false;
  std::string_view clause_;  // the keyword of the last one that has begun
};

}  // namespace

void warn_of_text_columns(const model::TableInfo& table, bool is_in_view,
                          const std::vector<const SqlTokens*>& written, SqlCatalog& catalog) {
  if (table.custom_properties.empty()) return;
  const bool converts = table.options.logical_types;
  std::vector<const model::Column*> columns;
  for (const model::Column& column : table.schema.columns()) {
    if (!model::compares_unlike_text(table, column)) continue;
    const model::LogicalTypePtr type = model::logical_type_of(table, column);
    const auto is_affected = [&](const SqlTokens* tokens) {
      return converts ? ComparisonSearch(*tokens, *type).finds(column.name)
                      : reads_column(*tokens, column.name);
    };
    // The port compares the columns of a view itself.
    if (!(is_in_view && !converts) &&
        (std::ranges::none_of(written, is_affected) || !catalog.is_unaware_of_types({})))
      continue;
    if (!catalog.is_first_use(table.path, column.name)) continue;
    if (!converts) {
      columns.push_back(&column);
      continue;
    }
    const bool can_cast = type->kind == model::LogicalType::Kind::kEnum && type->collation.empty();
    catalog.warn(fmt::format(
        "DuckDB's operators compare {} ({}) of {} otherwise than its source; use the PostgreSQL port{}",
        column.name, type->to_string(), table.path,
        can_cast ? fmt::format(", or write cast_to_type('LABEL', {})", quoted_name(column.name)) : ""));
  }
  if (!columns.empty()) catalog.warn(model::text_comparison_warning(table, columns));
}

}  // namespace strom::sql
