#include "sql/postgres/logical.h"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "pgwire/logical_values.h"
#include "sql/source_types.h"

namespace strom::sql::postgres {

using model::Collation;
using model::Fold;
using model::LogicalType;
using Logical = LogicalType::Kind;

namespace {

constexpr size_t kMaxStoredTexts = 2000;

SqlType changed(SqlType type, const std::function<void(LogicalType&)>& change) {
  LogicalType own = *type.logical;
  change(own);
  type.logical = std::make_shared<const LogicalType>(std::move(own));
  return type;
}

// Whether the labels are those of `earlier` in their order, perhaps among others.
bool extends(const std::vector<std::string>& labels, const std::vector<std::string>& earlier) {
  size_t found = 0;
  for (const std::string& label : labels) found += found < earlier.size() && earlier[found] == label ? 1 : 0;
  return found == earlier.size();
}

// A collation that sees all differences takes precedence, as MySQL's binary ones do.
std::optional<SqlType> common_of_both(const SqlType& a, const SqlType& b) {
  const LogicalType& x = *a.logical;
  const LogicalType& y = *b.logical;
  SqlType type = a;
  type.shows_source = a.shows_source || b.shows_source;
  type.may_round = (a.may_round || b.may_round) && std::max(x.scale, y.scale) <= model::kMaxComputedScale;
  if (x == y) return type;
  // The text of a time is also that of an interval.
  if (x.kind != y.kind && std::ranges::all_of(std::array{x.kind, y.kind}, [](Logical kind) {
        return kind == Logical::kTime || kind == Logical::kInterval;
      }))
    return changed(type, [](LogicalType& own) { own = {Logical::kInterval}; });
  if (!x.collation.empty() && !y.collation.empty()) {
    return changed(type, [&](LogicalType& own) {
      own = {.kind = Logical::kText, .collation = x.fold() <= y.fold() ? x.collation : y.collation};
    });
  }
  // The enum of a view has no name of its own.
  const bool has_same_name = x.name == y.name || x.name == "enum" || y.name == "enum";
  if (x.kind != y.kind || !has_same_name || !(extends(x.labels, y.labels) || extends(y.labels, x.labels)))
    return std::nullopt;
  return changed(type, [&](LogicalType& own) {
    if (x.length != y.length) own.length = 0;
    if (x.labels.size() < y.labels.size())
      std::tie(own.labels, own.former_labels) = std::tie(y.labels, y.former_labels);
    own.scale = std::max(x.scale, y.scale);
    own.padded_scale =
        x.padded_scale && y.padded_scale ? std::max(x.padded_scale, y.padded_scale) : std::nullopt;
  });
}

Expr typed_numeric(Typing& typing, const Expr& value) {
  const int scale = std::min(value.type.logical->scale, model::kMaxComputedScale);
  SqlType type = SqlType::numeric(kMaxPrecision, scale);
  type.is_free = true;
  // The cast would round.
  const std::string digits = fmt::format("strlen(split_part({}, '.', 2))", value.sql);
  const std::string limit = fmt::format("'{}'", scale);
  const std::string checked = Typing::host(
      "decimal", {value.type.may_round ? Typing::host("round", {value.sql, limit}) : value.sql, limit});
  Expr number = expr(
      cast_sql(
          fmt::format("if({0} <= {1} AND strlen({2}) <= {3} AND {2} < 'A' AND {2} <> '-Infinity', {2}, {4})",
                      digits, scale, value.sql, kMaxPrecision - scale, checked),
          type.storage),
      type);
  number.exact = value.sql;
  if (!typing.volatiles().occur_in(value.sql))
    number.digits = value.type.may_round ? fmt::format("least({}, {})", digits, scale) : digits;
  return number;
}

Expr typed_scalar(Typing& typing, const Expr& value) {
  const LogicalType& logical = *value.type.logical;
  const SqlType type = SqlType::of(pgwire::source_oid(logical));
  if (value.is_sample || value.form == Expr::Form::kNull) return typing.coerce({}, type);
  if (value.literal && !type.is_text()) return typing.constant(*value.literal, type.oid);
  if (logical.kind == Logical::kNumeric) return typed_numeric(typing, value);
  if (logical.kind == Logical::kInterval) return typing.convert(stored_text(value), type);
  if (logical.kind != Logical::kChar)
    return expr(type.storage == "VARCHAR" ? value.sql : cast_sql(value.sql, type.storage), type);
  Expr trimmed = expr(fmt::format("rtrim({}, ' ')", value.sql), type);
  trimmed.type.length = static_cast<size_t>(logical.length);
  return trimmed;
}

Expr logical_constant(Typing& typing, const std::string& literal, const SqlType& type) {
  const Result<std::string> text = pgwire::canonical_text(*type.logical, literal);
  if (!text.ok())
    return type.shows_source ? typing.fail(pgwire::diagnostic_of(text.error()))
                             : typing.constant(literal, oid::kText);
  Expr constant = typing.constant(*text, type.logical->kind == Logical::kJsonb ? oid::kJsonb : oid::kText);
  constant.type = type;
  if (type.logical->kind == Logical::kChar || type.logical->kind == Logical::kNumeric) {
    constant.type = changed(type, [&](LogicalType& own) {
      own.length = 0;
      own.cover(*text);
    });
  }
  // MySQL takes it for text, which need not be a label.
  if (type.logical->kind == Logical::kEnum && !type.logical->collation.empty())
    constant.type =
        changed(type, [](LogicalType& own) { own = {.kind = Logical::kText, .collation = own.collation}; });
  return constant;
}

// The order of some types is unknown, and json has no equality either.
void note_text_key(Typing& typing, const SqlType& type, KeyUse use) {
  const std::string what =
      fmt::format("{} type {}", use == KeyUse::kEquality ? "compare" : "order", logical_name(*type.logical));
  if (type.shows_source) {
    typing.fail({.sqlstate = "42883",
                 .message = "cannot " + what,
                 .hint = "Cast the value to text to use its text."});
  } else {
    typing.warn(fmt::format("Strom cannot {} as its source does, and uses its text", what));
  }
}

std::string rank_sql(const Expr& value) {
  const LogicalType& type = *value.type.logical;
  // error() is volatile, so a window could not be ordered by it.
  return fmt::format("coalesce(list_position({}, {}), CAST({} AS INTEGER))", list_literal(type.labels),
                     value.sql, Typing::host("unknown_label", {value.sql, string_literal(type.to_string())}));
}

std::string scalar_key(Typing& typing, const Expr& value, KeyUse use) {
  const LogicalType& type = *value.type.logical;
  const Collation collation = Collation::named(type.collation);
  if (collation.is_approximate)
    typing.warn(fmt::format("Strom compares text without some rules of collation {}", type.collation));
  if (type.kind == Logical::kNumeric) return Typing::host("numeric_key", {value.sql});
  if (type.kind == Logical::kInterval) return Typing::host("interval_key", {value.sql});
  if (type.kind == Logical::kJsonb) return Typing::host("jsonb_key", {value.sql});
  if (type.kind == Logical::kChar) return fmt::format("rtrim({}, ' ')", value.sql);
  if (type.kind == Logical::kJson || (type.kind == Logical::kOther && use != KeyUse::kEquality))
    note_text_key(typing, value.type, use);
  if (type.kind == Logical::kEnum && use >= (type.collation.empty() ? KeyUse::kComparison : KeyUse::kSorting))
    return rank_sql(value);
  if (use == KeyUse::kEquality || collation.order == Collation::Order::kCodePoints)
    return folded_sql(value, collation.fold);
  return Typing::host("collation_key", {value.sql, string_literal(type.collation)});
}

}  // namespace

SqlType column_type(SqlType stored, model::LogicalTypePtr logical, bool shows_source) {
  const bool is_list = stored.is_list();
  if (logical == nullptr || (is_list ? stored.element() : stored).oid != oid::kText) return stored;
  stored.is_varchar = logical->kind == Logical::kVarchar;
  if (stored.is_varchar)
    return shows_source ? SqlType::of(is_list ? pgwire::array_of(oid::kVarchar) : oid::kVarchar) : stored;
  stored.logical = std::move(logical);
  stored.shows_source = shows_source;
  return stored;
}

SqlType view_column_type(SqlType bound) {
  LogicalType type{Logical::kJson};
  if (bound.oid == oid::kText && bound.storage.starts_with("ENUM(")) {
    type = {Logical::kEnum, "enum"};
    const std::vector<std::string_view> parts = split(bound.storage, '\'');
    for (size_t i = 1; i < parts.size(); i += 2) {
      // An empty part lies between the two quotes that stand for one.
      (parts[i - 1].empty() ? type.labels.back() += '\'' : type.labels.emplace_back()) += parts[i];
    }
  } else if (bound.oid != oid::kJson) {
    return bound;
  }
  bound.logical = std::make_shared<const LogicalType>(std::move(type));
  return bound;
}

SqlType shown_type(const SqlType& type) {
  if (!type.shows_source) return type.without_logical();
  const Oid own = pgwire::source_oid(*type.logical);
  SqlType shown = SqlType::of(type.is_list() ? pgwire::array_of(own) : own);
  shown.is_free = false;
  return shown;
}

std::string logical_name(const LogicalType& type) {
  const Oid own = pgwire::source_oid(type);
  if (own != oid::kText) return pgwire::type_name({own});
  return type.name.empty() && Collation::named(type.collation).is_inherited ? "text" : type.to_string();
}

std::optional<SqlType> common_logical_type(const SqlType& a, const SqlType& b) {
  if (a.is_list() || b.is_list()) return std::nullopt;
  if (a.logical != nullptr && b.logical != nullptr) return common_of_both(a, b);
  const auto [own, other] = a.logical != nullptr ? std::tie(a, b) : std::tie(b, a);
  const LogicalType& type = *own.logical;
  if (type.kind == Logical::kNumeric && other.is_exact() && other.reg.empty()) {
    SqlType number = own;
    // A stored value is never rounded.
    number.may_round = own.may_round || (other.is_free && type.scale <= model::kMaxComputedScale);
    return changed(number, [&](LogicalType& wider) {
      wider.scale = std::max(wider.scale, other.scale);
      wider.padded_scale = other.is_free ? std::nullopt : wider.padded_scale;
      if (wider.padded_scale) wider.padded_scale = std::max(*wider.padded_scale, other.scale);
    });
  }
  if (type.kind == Logical::kChar &&
      (other.oid == oid::kBpchar || other.oid == oid::kVarchar || other.is_varchar))
    return changed(own, [](LogicalType& unpadded) { unpadded.length = 0; });
  if (other.is_text() && Collation::named(type.collation).is_inherited)
    return changed(own,
                   [](LogicalType& text) { text = {.kind = Logical::kText, .collation = text.collation}; });
  const bool is_same =
      other.oid == pgwire::source_oid(type) || (type.kind == Logical::kInterval && other.oid == oid::kTime);
  if (type.kind == Logical::kTime && other.oid == oid::kInterval)
    return changed(own, [](LogicalType& wider) { wider = {Logical::kInterval}; });
  return is_same && !other.is_text() ? std::optional(own) : std::nullopt;
}

Expr stored_text(Expr value) {
  value.type = value.type.without_logical();
  if (value.form == Expr::Form::kArray) std::ranges::transform(value.items, value.items.begin(), stored_text);
  return value;
}

Expr typed(Typing& typing, Expr value) {
  if (value.type.logical == nullptr) return value;
  if (pgwire::source_oid(*value.type.logical) == oid::kText) return stored_text(std::move(value));
  Expr result;
  if (value.type.is_list()) {
    SqlType element;
    result.sql = typing.transform(value, [&](const Expr& item) {
      const Expr own = typed_scalar(typing, item);
      element = own.type;
      return own.sql;
    });
    result.type = element.array();
  } else {
    result = typed_scalar(typing, value);
  }
  result.label = std::move(value.label);
  result.has_own_label = value.has_own_label;
  return result;
}

Expr to_logical(Typing& typing, Expr value, const SqlType& type) {
  const bool is_unknown = value.type.is_unknown();
  const Oid read = value.parameter != 0 && type.shows_source ? shown_type(type).oid
                   : type.is_list()                          ? pgwire::array_of(oid::kText)
                                                             : oid::kText;
  if (is_unknown) value = typing.coerce(std::move(value), SqlType::of(read));
  Expr result = expr(value.sql, type);
  if (value.is_sample || value.form == Expr::Form::kNull) {
    result.sql = cast_sql("NULL", type.storage);
    result.is_sample = value.is_sample;
    result.form = value.is_sample ? Expr::Form::kScalar : Expr::Form::kNull;
  } else if (value.type.logical != nullptr && value.type.is_list() == type.is_list()) {
    result = value;
    result.type = type;
    if (value.type.logical->kind == Logical::kChar && type.logical->kind != Logical::kChar && !type.is_list())
      result.sql = typing.cast_text(value);
  } else if (value.form == Expr::Form::kArray && type.is_list() && !value.items.empty()) {
    for (Expr& item : value.items) item = to_logical(typing, std::move(item), type.element());
    result = typing.array_of(std::move(value.items));
  } else if (type.is_list()) {
    result.sql =
        typing.transform(typing.convert(value, value.type.is_list() ? value.type : type.without_logical()),
                         [&](const Expr& item) { return typing.output_text(item); });
  } else if (value.literal) {
    result = logical_constant(typing, *value.literal, type);
  } else {
    result.sql = typing.output_text(value);
  }
  result.label = std::move(value.label);
  result.has_own_label = value.has_own_label;
  return result;
}

void settle_characters(Typing& typing, std::span<Expr> values) {
  const auto is_char = [](const Expr& value) {
    return value.type.logical != nullptr && value.type.logical->kind == Logical::kChar &&
           !value.type.is_list();
  };
  const auto is_text = [](const Expr& value) {
    return value.type.logical == nullptr && value.type.is_text() && value.type.oid != oid::kBpchar;
  };
  const auto first = std::ranges::find_if(values, [](const Expr& value) { return !value.type.is_unknown(); });
  if (first == values.end()) return;
  const bool pads = is_char(*first);
  const bool trims = is_text(*first);
  for (Expr& value : values) {
    if (pads && is_text(value)) value.type.is_varchar = true;
    if (trims && is_char(value)) value = typing.convert(std::move(value), oid::kText);
  }
}

bool has_key(const Expr& value, KeyUse use) {
  if (value.form == Expr::Form::kRow)
    return std::ranges::any_of(value.items, [use](const Expr& item) { return has_key(item, use); });
  const LogicalType* type = value.type.logical.get();
  if (type == nullptr)
    return value.type.oid == oid::kJsonb || value.type.oid == pgwire::array_of(oid::kJsonb);
  return use == KeyUse::kEquality ? !type->has_one_text() : !type->sorts_as_text();
}

std::string value_key(Typing& typing, const Expr& value, KeyUse use) {
  if (!has_key(value, use)) return value.sql;
  if (value.form == Expr::Form::kRow) {
    std::vector<std::string> keys;
    keys.reserve(value.items.size());
    for (const Expr& item : value.items) keys.push_back(value_key(typing, item, use));
    const std::string row = fmt::format("row({})", fmt::join(keys, ", "));
    return value.marker.empty() ? row : fmt::format("CASE WHEN {} THEN {} END", value.marker, row);
  }
  if (value.type.is_list())
    return typing.transform(value, [&](const Expr& item) { return value_key(typing, item, use); });
  return value.type.logical != nullptr ? scalar_key(typing, value, use)
                                       : Typing::host("jsonb_key", {value.sql});
}

std::optional<Expr> in_stored_texts(const Expr& value, const std::vector<Expr>& items) {
  const LogicalType* type = value.type.logical.get();
  if (type == nullptr || value.type.is_list() ||
      (type->kind != Logical::kChar && type->kind != Logical::kNumeric))
    return std::nullopt;
  std::vector<std::string> all;
  for (const Expr& item : items) {
    const bool fits = item.literal && item.type.logical != nullptr && item.type.logical->kind == type->kind;
    const auto texts = fits ? pgwire::stored_texts(*type, *item.literal) : std::nullopt;
    if (!texts || all.size() > kMaxStoredTexts) return std::nullopt;
    std::ranges::transform(*texts, std::back_inserter(all), string_literal);
  }
  return expr(fmt::format("({} IN ({}))", value.sql, fmt::join(all, ", ")), oid::kBool);
}

std::string folded_sql(const Expr& text, Fold fold) {
  if (fold == Fold::kNone) return text.sql;
  if (text.literal) return string_literal(model::fold_text(*text.literal, fold));
  return fmt::format("{}({}, {})", kFoldFunction, text.sql, static_cast<int>(fold));
}

Fold fold_of(const SqlType& type) {
  return type.logical != nullptr && !type.is_list() ? type.logical->fold() : Fold::kNone;
}

Fold fold_of_match(const Expr& text, const Expr& pattern) {
  const auto has_collation = [](const SqlType& type) {
    return type.logical != nullptr && Collation::named(type.logical->collation).is_inherited;
  };
  if (!has_collation(text.type) && !has_collation(pattern.type))
    return fold_of(text.type.is_unknown() || text.is_parameter ? pattern.type : text.type);
  if (text.has_collate || pattern.has_collate) return Fold::kNone;
  return std::min(has_collation(text.type) ? fold_of(text.type) : model::kLastFold,
                  has_collation(pattern.type) ? fold_of(pattern.type) : model::kLastFold);
}

Expr without_collation(Expr value) {
  const bool has_one =
      fold_of(value.type) != Fold::kNone && Collation::named(value.type.logical->collation).is_inherited;
  return has_one ? stored_text(std::move(value)) : std::move(value);
}

Expr without_citext(Expr value) {
  const bool is_citext =
      fold_of(value.type) != Fold::kNone && !Collation::named(value.type.logical->collation).is_inherited;
  return is_citext ? stored_text(std::move(value)) : std::move(value);
}

Expr with_collation_of(const std::vector<Expr>& arguments, Expr result) {
  if (result.type.logical != nullptr ||
      !(result.type.is_list() ? result.type.element() : result.type).is_text())
    return result;
  for (const Expr& argument : arguments) {
    const LogicalType* type = argument.type.logical.get();
    if (type == nullptr || !Collation::named(type->collation).is_inherited) continue;
    result.type.logical = std::make_shared<const LogicalType>(
        LogicalType{.kind = Logical::kText, .collation = type->collation});
    result.type.shows_source = argument.type.shows_source;
    break;
  }
  return result;
}

}  // namespace strom::sql::postgres
