#include "model/type_text.h"

#include <algorithm>
#include <array>

#include "base/parse_integer.h"
#include "base/text_cursor.h"
#include "model/column_change_text.h"

namespace strom::model {
namespace {

constexpr int kMaxDepth = 64;  // of types in types

struct TypeWord {
  std::string_view word;
  TypeRoot root;
  // Parameters in parentheses: how many there may be, and what they are when there are none.
  int parameters = 0;
  int32_t first = 0;
};

constexpr auto kTypeWords = std::to_array<TypeWord>({
    {"BOOLEAN", TypeRoot::kBoolean},
    {"TINYINT", TypeRoot::kTinyInt},
    {"SMALLINT", TypeRoot::kSmallInt},
    {"INT", TypeRoot::kInteger},
    {"INTEGER", TypeRoot::kInteger},
    {"BIGINT", TypeRoot::kBigInt},
    {"FLOAT", TypeRoot::kFloat},
    {"DOUBLE", TypeRoot::kDouble},
    {"DECIMAL", TypeRoot::kDecimal, 2, 10},
    {"CHAR", TypeRoot::kChar, 1, 1},
    {"STRING", TypeRoot::kString},
    {"BINARY", TypeRoot::kBinary, 1, 1},
    {"BYTES", TypeRoot::kBytes},
    {"DATE", TypeRoot::kDate},
    {"TIME", TypeRoot::kTime, 1, 0},
    {"TIMESTAMP", TypeRoot::kTimestamp, 1, 6},
    {"TIMESTAMP_LTZ", TypeRoot::kTimestampLtz, 1, 6},
    {"ARRAY", TypeRoot::kArray},
    {"MAP", TypeRoot::kMap},
    {"ROW", TypeRoot::kRow},
    // These are the names that other SQL dialects use.
    {"BOOL", TypeRoot::kBoolean},
    {"INT2", TypeRoot::kSmallInt},
    {"INT4", TypeRoot::kInteger},
    {"INT8", TypeRoot::kBigInt},
    {"LONG", TypeRoot::kBigInt},
    {"REAL", TypeRoot::kFloat},
    {"FLOAT4", TypeRoot::kFloat},
    {"FLOAT8", TypeRoot::kDouble},
    {"NUMERIC", TypeRoot::kDecimal, 2, 10},
    {"VARCHAR", TypeRoot::kString, 1},
    {"TEXT", TypeRoot::kString},
    {"BLOB", TypeRoot::kBytes},
    {"BYTEA", TypeRoot::kBytes},
    {"VARBINARY", TypeRoot::kBytes},
    {"DATETIME", TypeRoot::kTimestamp, 1, 6},
    {"TIMESTAMPTZ", TypeRoot::kTimestampLtz, 1, 6},
});

class Parser {
 public:
  explicit Parser(std::string_view text) : in_(text) {}

  Result<DataType> type(int depth = 0) {
    if (depth > kMaxDepth) return expected("a less deeply nested type");
    const size_t begin = in_.position();
    const std::string_view name = in_.word();
    const auto* found =
        std::ranges::find_if(kTypeWords, [&](const auto& t) { return same_word(t.word, name); });
    if (found == kTypeWords.end()) {
      in_.go_back(begin);
      return expected("a type such as BIGINT, STRING, DECIMAL(10, 2) or TIMESTAMP(3)");
    }
    DataType result = DataType::of(found->root);
    if (found->parameters > 0) STROM_TRY(parameters(*found, result));
    if (result.root == TypeRoot::kDouble) in_.take_word("PRECISION");
    if (result.root == TypeRoot::kTimestamp) STROM_TRY(time_zone(result));
    if (result.is_nested()) STROM_TRY(children(result, depth));
    if (in_.take_word("NOT")) {
      if (!in_.take_word("NULL")) return expected("NULL after NOT");
      result.nullable = false;
    } else {
      in_.take_word("NULL");
    }
    return result;
  }

  Result<std::string> name() {
    if (in_.next_is('`')) return quoted();
    const std::string_view plain = in_.word();
    if (plain.empty()) return expected("a name");
    return std::string(plain);
  }

  Result<std::optional<std::string>> comment() {
    if (!in_.take_word("COMMENT")) return std::optional<std::string>();
    if (!in_.next_is('\'')) return expected("a comment in 'quotes'");
    return std::optional(STROM_TRY(quoted()));
  }

  Result<std::optional<ColumnPosition>> position() {
    if (in_.take_word("FIRST")) return std::optional(ColumnPosition{});
    if (in_.take_word("AFTER")) return std::optional(ColumnPosition{STROM_TRY(name())});
    return std::optional<ColumnPosition>();
  }

  Result<RenameColumn> rename() {
    std::string from = STROM_TRY(name());
    if (!in_.take('=')) return expected("OLD=NEW");
    std::string to = STROM_TRY(name());
    return RenameColumn{std::move(from), std::move(to)};
  }

  bool at_comment_or_position() {
    const size_t begin = in_.position();
    const bool found = in_.take_word("COMMENT") || in_.take_word("FIRST") || in_.take_word("AFTER");
    in_.go_back(begin);
    return found;
  }

  Status end() const { return in_.at_end() ? Status() : expected("the end"); }

 private:
  Error expected(std::string_view what) const {
    if (in_.at_end())
      return make_error(ErrorCode::kInvalidTable, "expected {} at the end of '{}'", what, in_.text());
    return make_error(ErrorCode::kInvalidTable, "expected {} at '{}' in '{}'", what, in_.rest(), in_.text());
  }

  Result<std::string> quoted() {
    const char quote = in_.rest().front();
    if (auto text = in_.quoted()) return *std::move(text);
    return expected(std::string("the closing ") + quote);
  }

  Result<int32_t> number() {
    if (const auto value = parse_integer<int32_t>(in_.word())) return *value;
    return expected("a preceding number");
  }

  // "(n)" or "(n, m)", or nothing.
  Status parameters(const TypeWord& word, DataType& type) {
    int32_t first = word.first;
    int32_t second = 0;
    if (in_.take('(')) {
      first = STROM_TRY(number());
      if (word.parameters == 2 && in_.take(',')) second = STROM_TRY(number());
      if (!in_.take(')')) return expected("')'");
    }
    // A STRING has no maximum length, so that of VARCHAR(n) is dropped.
    if (word.root == TypeRoot::kString) return {};
    const bool is_length = word.root == TypeRoot::kChar || word.root == TypeRoot::kBinary;
    (is_length ? type.length : type.precision) = first;
    type.scale = second;
    return {};
  }

  // Reads "WITH [LOCAL] TIME ZONE" or "WITHOUT TIME ZONE", if present.
  Status time_zone(DataType& type) {
    if (in_.take_word("WITH")) {
      in_.take_word("LOCAL");
      type.root = TypeRoot::kTimestampLtz;
    } else if (!in_.take_word("WITHOUT")) {
      return {};
    }
    return in_.take_word("TIME") && in_.take_word("ZONE") ? Status() : expected("TIME ZONE");
  }

  Status children(DataType& type, int depth) {
    if (!in_.take('<')) return expected("'<'");
    if (type.root == TypeRoot::kRow) {
      do {
        DataField field;
        field.name = STROM_TRY(name());
        field.type = STROM_TRY(this->type(depth + 1));
        if (in_.next_is('\'')) field.description = STROM_TRY(quoted());
        type.fields.push_back(std::move(field));
      } while (in_.take(','));
    } else {
      type.children.push_back(STROM_TRY(this->type(depth + 1)));
      if (type.root == TypeRoot::kMap) {
        if (!in_.take(',')) return expected("',' and the value type");
        type.children.push_back(STROM_TRY(this->type(depth + 1)));
      }
    }
    return in_.take('>') ? Status() : expected("'>'");
  }

  TextCursor in_;
};

}  // namespace

Result<DataType> parse_type(std::string_view text) {
  Parser parser(text);
  DataType type = STROM_TRY(parser.type());
  STROM_TRY(parser.end());
  STROM_TRY(validate(type));
  return type;
}

Result<Column> parse_column(std::string_view text) {
  Parser parser(text);
  Column column;
  column.name = STROM_TRY(parser.name());
  column.type = STROM_TRY(parser.type());
  column.comment = STROM_TRY(parser.comment());
  STROM_TRY(parser.end());
  STROM_TRY(validate(column.type));
  return column;
}

Result<AddColumn> parse_add_column(std::string_view text) {
  Parser parser(text);
  AddColumn change;
  change.column.name = STROM_TRY(parser.name());
  change.column.type = STROM_TRY(parser.type());
  change.column.comment = STROM_TRY(parser.comment());
  change.position = STROM_TRY(parser.position());
  STROM_TRY(parser.end());
  STROM_TRY(validate(change.column.type));
  return change;
}

Result<ModifyColumn> parse_modify_column(std::string_view text) {
  Parser parser(text);
  ModifyColumn change;
  change.name = STROM_TRY(parser.name());
  if (!parser.at_comment_or_position()) change.type = STROM_TRY(parser.type());
  change.comment = STROM_TRY(parser.comment());
  change.position = STROM_TRY(parser.position());
  STROM_TRY(parser.end());
  if (change.type) STROM_TRY(validate(*change.type));
  return change;
}

Result<RenameColumn> parse_rename_column(std::string_view text) {
  Parser parser(text);
  RenameColumn change = STROM_TRY(parser.rename());
  STROM_TRY(parser.end());
  return change;
}

Result<std::string> parse_column_name(std::string_view text) {
  Parser parser(text);
  std::string name = STROM_TRY(parser.name());
  STROM_TRY(parser.end());
  return name;
}

}  // namespace strom::model
