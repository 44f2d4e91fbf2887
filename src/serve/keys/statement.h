// KeyStatement: a SELECT in the form of a query by key, before its names are resolved. Pure; any thread.
//
//     [EXPLAIN [ANALYZE]] SELECT columns|*|1 FROM table [alias] WHERE condition [AND …]
//         [ORDER BY columns] [LIMIT n] [OFFSET n]
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "serve/key_query.h"

namespace strom::serve {

// The code of an error whose message says why a query needs a worker.
inline constexpr ErrorCode kDeclined = ErrorCode::kInvalidConfig;

struct KeyName {
  std::string text;
  bool quoted = false;
};
using KeyPath = std::vector<KeyName>;  // the parts of a qualified name

// A literal, a parameter or an ARRAY of those.
struct KeyOperand {
  KeyParameter literal = {};
  size_t parameter = 0;                     // Its number, from 1; 0 if this is no parameter.
  std::vector<KeyOperand> elements;         // An ARRAY has at least one.
  std::vector<model::DataType> casts = {};  // Innermost first. VARCHAR(n) is a CHAR(n) here.
};

struct KeyCondition {
  enum class Kind : uint8_t { kIn, kAny, kIsNull, kIsNotNull };  // `=` is an IN of one value.

  KeyPath column;
  Kind kind = Kind::kIn;
  std::vector<KeyOperand> operands = {};  // kAny has one, which is an array.
  bool in_tuple = false;
};

struct KeyStatement {
  struct Output {
    KeyPath column;  // With `all`, it is only the qualifier.
    bool all = false;
    bool is_one = false;  // The constant 1, with which ORMs test whether a row exists.
    std::optional<KeyName> alias = std::nullopt;
  };
  struct Order {
    KeyPath column;
    bool descending = false;
    bool nulls_first = false;
  };

  bool explain = false;
  bool analyze = false;
  std::vector<Output> outputs = {};
  KeyPath table = {};
  std::optional<KeyName> alias = std::nullopt;
  std::vector<KeyCondition> conditions = {};
  std::vector<Order> order = {};
  std::optional<KeyOperand> limit = std::nullopt;
  std::optional<KeyOperand> offset = std::nullopt;
  size_t parameters = 0;  // the highest number
};

// Any other text fails with kDeclined.
Result<KeyStatement> parse_key_statement(std::string_view sql, SqlDialect dialect);

// Whether the text begins with EXPLAIN [ANALYZE] [VERBOSE] and a query. Options in parentheses may choose a
// format that has no room for a sentence.
bool explains_query(std::string_view sql);

}  // namespace strom::serve
