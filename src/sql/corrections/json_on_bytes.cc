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
        .parameters = {{kUndecodedParameter, "BLOB"}}, .result = "BLOB", .run = [](const ScalarCall&) -> Status {
          return Error{kQueryInvalid, std::string(kJsonOnBytes)};
        }};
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
  TextEdits edits(text, tokens);
  for (size_t i = 1; i < tokens.size(); ++i) {
    if (in.word(i) != "JSON" || in.word(i + 1) == "[") continue;
    if (in.word(i - 1) == "::") edits.replace({i - 1, i + 1}, " ->> '$' ");
    if (in.word(i - 1) == "AS" && in.word(i + 1) == ")") edits.insert_before(i - 1, " ->> '$' ");
  }
  const std::string probe = STROM_TRY(std::move(edits).apply());
  if (probe == text) return {};
  // The statement itself reports any other error.
  const auto statement = session.parse(probe);
  if (!statement.ok()) return {};
  const auto bound = session.bind(*statement);
  if (bound.ok() || !bound.error().message.contains(kJsonOnBytes)) return {};
  return make_error(kQueryInvalid, "Binder Error: {}", kJsonOnBytes);
}

}  // namespace strom::sql
