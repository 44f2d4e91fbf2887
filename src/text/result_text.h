// ResultText: the rows of a SQL result of /api/v2 as JSON, JSON Lines or CSV. The server and the query
// workers share it. Not shared between threads. Written down in docs/reference/http-api.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "text/typed_json.h"

namespace strom::text {

enum class ResultFormat : uint8_t { kJson, kJsonLines, kCsv, kArrow };

// The names are json, jsonl, csv and arrow.
std::optional<ResultFormat> parse_result_format(std::string_view name);
std::string_view name_of(ResultFormat format);

struct ResultColumn {
  std::string name;
  model::DataType type;
  std::string sql_type;  // This is DuckDB's name of the type.
};

class ResultText {
 public:
  // The format is not kArrow. Repeated column names get a suffix and a warning, because rows are objects.
  ResultText(ResultFormat format, std::vector<ResultColumn> columns, bool quote_bigints);

  // A JSON result is left open inside its array `rows`. The caller ends it once the outcome is known.
  void begin(std::string& out);
  void add(std::string& out, const format::RowValue& row);
  // Returns those that concern the columns and the rows so far.
  std::vector<std::string> warnings() const;

 private:
  void add_csv(std::string& out, const format::RowValue& row);

  const ResultFormat format_;
  std::vector<ResultColumn> columns_;
  std::vector<std::string> members_;  // Each has a quoted name and its colon.
  std::vector<std::string> warnings_;
  TypedJson json_;
  bool first_ = true;
};

}  // namespace strom::text
