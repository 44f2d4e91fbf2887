#include "text/record_filter.h"

#include "base/strings.h"
#include "text/json_value.h"
#include "text/record_condition.h"

namespace strom::text {

namespace {

using Truth = std::optional<bool>;

// `%` stands for any text and `_` for one character, unless a backslash precedes them.
bool is_like(std::string_view text, std::string_view pattern) {
  constexpr size_t kNone = std::string_view::npos;
  const auto after_character = [&](size_t at) {
    for (++at; at < text.size() && is_continuation_byte(text[at]);) ++at;
    return at;
  };
  size_t next = 0;
  size_t retry_next = kNone;
  size_t retry_at = 0;
  for (size_t at = 0; at < text.size();) {
    const bool more = next < pattern.size();
    const size_t literal = more && pattern[next] == '\\' && next + 1 < pattern.size() ? next + 1 : next;
    if (more && pattern[next] == '%') {
      retry_next = ++next;
      retry_at = at;
      if (next == pattern.size()) return true;
    } else if (more && (pattern[next] == '_' || pattern[literal] == text[at])) {
      at = pattern[next] == '_' ? after_character(at) : at + 1;
      next = literal + 1;
    } else if (retry_next != kNone) {
      at = retry_at = after_character(retry_at);
      next = retry_next;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('%', next) == kNone;
}

class RecordEvaluation {
 public:
  explicit RecordEvaluation(RecordText& record) : record_(record) {}

  Truth evaluate(const ConditionSyntax& node) {
    using enum ConditionSyntax::Kind;
    if (node.kind == kNot) {
      const Truth inner = evaluate(node.parts[0]);
      return inner.has_value() ? Truth(!*inner) : inner;
    }
    if (node.kind != kAll && node.kind != kAny) return test(node);
    const bool decisive = node.kind == kAny;
    Truth result = !decisive;
    for (const ConditionSyntax& part : node.parts) {
      const Truth truth = evaluate(part);
      if (!truth.has_value()) result.reset();
      if (truth.has_value() && *truth == decisive) return decisive;
    }
    return result;
  }

 private:
  Truth test(const ConditionSyntax& node) {
    const bool is_part = node.column == kRecordKey || node.column == kRecordValue;
    const PartText* part = is_part && record_.part(node.column) ? &*record_.part(node.column) : nullptr;
    // Whether bytes that could not be decoded have a field is unknown.
    if (part != nullptr && !part->problem.empty() && !node.path.empty()) return std::nullopt;
    const std::optional<std::string> text = operand(node, part);
    if (node.kind == ConditionSyntax::Kind::kIsNull) return !text.has_value();
    if (!text) return std::nullopt;
    if (node.kind == ConditionSyntax::Kind::kLike)
      return is_like(node.ignores_case ? to_lower(*text) : *text, node.literals[0].text);
    Truth result = false;
    for (const ConditionLiteral& literal : node.literals) {
      std::partial_ordering order = *text <=> literal.text;
      if (literal.number) {
        const std::optional<long double> number = parse_record_number(*text);
        order = number ? *number <=> *literal.number : std::partial_ordering::unordered;
      } else if (part != nullptr && part->format == PartFormat::kBinary) {
        order = *text <=> (literal.text.starts_with("0x") ? "" : "0x") + to_lower(literal.text);
      }
      if (order == std::partial_ordering::unordered) {
        result.reset();
      } else if (satisfies(order, node.op)) {
        return true;
      }
    }
    return result;
  }

  static bool satisfies(std::partial_ordering order, format::Operator op) {
    using enum format::Operator;
    if (order == 0) return op != kLess && op != kGreater && op != kNotEqual;
    return op == kNotEqual ||
           (order < 0 ? op == kLess || op == kLessOrEqual : op == kGreater || op == kGreaterOrEqual);
  }

  std::optional<std::string> operand(const ConditionSyntax& node, const PartText* part) {
    const format::Value& field = record_.fields()[node.column];
    if (node.column == kRecordTimestamp) {
      if (field.is_null()) return std::nullopt;
      return std::to_string(field.get<format::Timestamp>().millis);
    }
    if (node.column != kRecordHeaders && part == nullptr) return std::nullopt;
    if (node.path.empty()) return part != nullptr ? part->text : headers_text(field);
    if (part != nullptr && !part->is_json) return std::nullopt;
    std::optional<json::Ordered>& document = documents_.at(node.column);
    if (!document) parse_part(document.emplace(), part != nullptr ? part->text : headers_text(field));
    const json::Ordered* found = &*document;
    for (const PathStep& step : node.path) {
      found = follow_step(*found, step);
      if (found == nullptr || found->is_null()) return std::nullopt;
    }
    return found->is_string() ? found->get<std::string>() : json_source_text(*found);
  }

  static void parse_part(json::Ordered& document, std::string_view text) {
    constexpr json::ParseOptions kOptions{
        .max_depth = kMaxJsonDepth, .max_members = 10'000, .max_values = 1'000'000, .keep_digits = true};
    json::parse_into(document, text, kOptions);
  }

  static const json::Ordered* follow_step(const json::Ordered& from, const PathStep& step) {
    if (const auto* name = std::get_if<std::string>(&step)) {
      const auto found = from.find(*name);
      return found == from.end() ? nullptr : &*found;
    }
    const auto size = static_cast<int64_t>(from.is_array() ? from.size() : 0);
    const int64_t index = std::get<int32_t>(step) + (std::get<int32_t>(step) < 0 ? size : 0);
    return index >= 0 && index < size ? &from[static_cast<size_t>(index)] : nullptr;
  }

  RecordText& record_;
  std::array<std::optional<json::Ordered>, kRecordColumns> documents_;
};

}  // namespace

Result<RecordFilter> RecordFilter::parse(std::string_view text) {
  RecordFilter filter;
  filter.root_ = std::make_shared<const ConditionSyntax>(STROM_TRY(parse_record_condition(text)));
  return filter;
}

bool RecordFilter::matches(RecordText& record) const {
  return root_ == nullptr || RecordEvaluation(record).evaluate(*root_).value_or(false);
}

void UndecodedRecords::note(const std::string& problem) {
  if (!problem.empty() && count++ == 0) first_problem = problem;
}

std::string UndecodedRecords::warning() const {
  return fmt::format(
      "{} {} as a registry's formats do, but could not be decoded and count{} as binary data: {}", count,
      count == 1 ? "record starts" : "records start", count == 1 ? "s" : "", first_problem);
}

json::Ordered select_record(RecordText record, const RecordFilter& filter, size_t max_bytes,
                            UndecodedRecords& undecoded) {
  if (filter.matches(record)) return record.to_json(max_bytes);
  undecoded.note(record.problem());
  return {};
}

}  // namespace strom::text
