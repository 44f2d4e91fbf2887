#include "sql/corrections/json_on_bytes.h"

#include "base/strings.h"
#include "sql/duckdb_scalar.h"
#include "sql/duckdb_session.h"
#include "sql/rewrite/text_edits.h"
#include "sql/rewrite/token_reader.h"

namespace strom::sql {

namespace {

// DuckDB's overloads of these functions take JSON, and then the second type unless that is empty.
constexpr std::string_view kJsonExtractors =
    "->> json_extract json_extract_string json_extract_path json_extract_path_text json_value";
constexpr std::pair<std::string_view, std::string_view> kJsonOverloads[] = {
    {kJsonExtractors, "VARCHAR"},
    {kJsonExtractors, "BIGINT"},
    {kJsonExtractors, "VARCHAR[]"},
    {"json_keys json_type json_array_length json_exists json_contains json_transform from_json", "VARCHAR"},
    {"json_keys json_type json_array_length json_valid json_structure json_pretty", ""}};

}  // namespace

Status refuse_json_on_bytes(duckdb_v2_connection_handle connection) {
  for (const auto& [names, second] : kJsonOverloads) {
    ScalarFunction function{
        .parameters = {{kUndecodedParameter, "BLOB"}},
        .result = "BLOB",
        .run = [](const ScalarCall&) -> Status { return Error{kQueryInvalid, std::string(kJsonOnBytes)}; }};
    if (!second.empty()) function.parameters.push_back({"path", second});
    for (const std::string_view name : split(names, ' ')) {
      function.name = name;
      STROM_TRY(register_scalar(connection, function));
    }
  }
  return {};
}

Status check_json_casts(DuckdbSession& session, const std::string& text) {
  if (!to_lower(text).contains("json")) return {};
  const SqlTokens tokens = STROM_TRY(session.tokenize(text));
  const TokenReader in(tokens);
  for (size_t i = 2; i < tokens.size(); ++i) {
    if (in.word(i) != "JSON" || in.word(i + 1) == "[" || in.word(i - 2) == "NULL") continue;
    // The operator has another result type, whose errors would hide the later casts of the same copy.
    TextEdits edits(text, tokens);
    if (in.word(i - 1) == "::") {
      edits.replace({i - 1, i + 1}, " ->> '$' ");
    } else if (in.word(i - 1) == "AS" && in.word(i + 1) == ")") {
      edits.insert_before(i - 1, " ->> '$' ");
    } else {
      continue;
    }
    // The statement itself reports any other error.
    const auto statement = session.parse(STROM_TRY(std::move(edits).apply()));
    if (!statement.ok()) continue;
    const auto bound = session.bind(*statement);
    if (!bound.ok() && bound.error().message.contains(kJsonOnBytes))
      return make_error(kQueryInvalid, "Binder Error: {}", kJsonOnBytes);
  }
  return {};
}

}  // namespace strom::sql
