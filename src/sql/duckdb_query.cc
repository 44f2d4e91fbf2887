#include "sql/duckdb_query.h"

#include <algorithm>
#include <list>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>

#include "base/parse_integer.h"
#include "columnar/arrow_status.h"
#include "scan/cut_reads.h"
#include "sql/query_errors.h"
#include "sql/rewrite/token_reader.h"

namespace strom::sql {

namespace {

constexpr std::string_view kDirectScanSetting = "direct_parquet_scan";
constexpr std::string_view kDirectRetrySetting = "direct_parquet_retry";

Status register_switch(duckdb_v2_connection_handle connection, std::string_view name,
                       std::string_view purpose) {
  const duckdb_v2_str name_text = duckdb_text(name);
  const duckdb_v2_str description = duckdb_text(purpose);
  duckdb_v2_factory_handle factory = nullptr;
  auto option = STROM_DUCKDB_OWNER(custom_option);
  auto enabled = STROM_DUCKDB_OWNER(value);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(value_create_bool, factory, true, enabled.out()));
  STROM_TRY(STROM_DUCKDB_CALL(custom_option_create, factory, option.out()));
  STROM_TRY(STROM_DUCKDB_CALL(custom_option_set_name, option.get(), &name_text));
  STROM_TRY(STROM_DUCKDB_CALL(custom_option_set_description, option.get(), &description));
  STROM_TRY(STROM_DUCKDB_CALL(custom_option_set_default_value, option.get(), enabled.get()));
  return STROM_DUCKDB_CALL(connection_register_custom_option, connection, option.get());
}

// Whether the statement seems to need no column of some table. It affects only the speed.
bool may_only_count(const SqlTokens& tokens) {
  for (size_t i = 0; i + 2 < tokens.size(); ++i) {
    const std::string name = to_upper(tokens[i].name());
    const std::string_view argument = tokens[i + 2].text;
    if (name == "COUNT_STAR" || (name == "COUNT" && (argument == "*" || argument == ")" || argument == "1" ||
                                                     tokens[i + 2].word == "CAST")))
      return true;
  }
  return false;
}

columnar::BatchStream with_counted_rows(columnar::BatchStream count,
                                        std::shared_ptr<std::atomic<int64_t>> counted) {
  return [count = std::move(count), counted = std::move(counted)]() mutable -> Result<columnar::Batch> {
    const columnar::Batch batch = STROM_TRY(count());
    const int64_t rows = batch != nullptr && batch->num_rows() == 0 ? 0 : counted->exchange(0);
    if (rows == 0) return batch;
    if (batch == nullptr || batch->num_rows() != 1 || batch->column(0)->type_id() != arrow::Type::INT64)
      return make_error(kQueryFailed, "count(*) has been redefined; drop the macro count_star");
    const arrow::Int64Scalar total(rows + batch->column_data(0)->GetValues<int64_t>(1)[0]);
    return arrow::RecordBatch::Make(batch->schema(), 1,
                                    {STROM_TRY(columnar::from_arrow(arrow::MakeArrayFromScalar(total, 1)))});
  };
}

std::string without_explain(const std::string& text, const SqlTokens& tokens) {
  const size_t skipped = starts_with(tokens, {"EXPLAIN", "ANALYZE"}) ? 2
                         : starts_with(tokens, {"EXPLAIN"})          ? 1
                                                                     : 0;
  if (skipped == 0 || tokens.size() == skipped) return text;
  return text.substr(static_cast<size_t>(tokens[skipped].text.data() - text.data()));
}

// Whether the statement reads its tables now. A view, a macro or PREPARE must not keep a list of files.
bool scans_at_once(DUCKDB_V2_STATEMENT_TYPE type, const SqlTokens& tokens) {
  if (type == DUCKDB_V2_STATEMENT_TYPE_SELECT)
    return !starts_with(tokens, {"DESCRIBE"}) && !starts_with(tokens, {"DESC"}) &&
           !starts_with(tokens, {"SHOW"});
  if (type == DUCKDB_V2_STATEMENT_TYPE_CREATE) {
    const auto kind = std::ranges::find_if(tokens, [](const SqlToken& token) {
      const std::string& word = token.word;
      return word != "CREATE" && word != "OR" && word != "REPLACE" && word != "TEMP" && word != "TEMPORARY";
    });
    return kind != tokens.end() && kind->word == "TABLE";
  }
  return type == DUCKDB_V2_STATEMENT_TYPE_EXPLAIN || type == DUCKDB_V2_STATEMENT_TYPE_COPY ||
         type == DUCKDB_V2_STATEMENT_TYPE_INSERT;
}

// Whether the statement seems to return the first rows of a table in some order. It affects only the speed.
bool is_top_n(const SqlTokens& tokens) {
  const auto has = [&](std::string_view word) {
    return std::ranges::count(tokens, word, &SqlToken::word) > 0;
  };
  return has("ORDER") && has("LIMIT") && !has("GROUP") && !has("DISTINCT") && !has("JOIN") && !has("OVER");
}

ptrdiff_t count_names(const SqlTokens& tokens, std::string_view name) {
  return std::ranges::count_if(
      tokens, [&](const SqlToken& token) { return equal_ignoring_case(token.name(), name); });
}

// Whether the statement seems to use a common table expression twice. DuckDB binds it once, but may scan it
// for each use.
bool repeats_common_table(const SqlTokens& tokens) {
  const TokenReader in(tokens);
  for (size_t i = 1; i < tokens.size() && in.balanced(); ++i) {
    const size_t after = in.word(i + 1) == "(" ? in.after(i + 1) : i + 1;
    if (in.is(i - 1, {"WITH", "RECURSIVE", ","}) && in.word(after) == "AS" &&
        in.is(after + 1, {"(", "NOT", "MATERIALIZED"}) && count_names(tokens, tokens[i].name()) > 2)
      return true;
  }
  return false;
}

bool may_be_interval(const arrow::Array& parameter) {
  if (arrow::is_interval(parameter.type_id()) || parameter.type_id() == arrow::Type::DURATION) return true;
  if (!arrow::is_string(parameter.type_id()) || parameter.length() == 0) return false;
  const std::string text = parameter.GetScalar(0).ValueOr(arrow::MakeNullScalar(arrow::utf8()))->ToString();
  return is_interval_text(text);
}

// Whether a failed run may leave effects that no transaction undoes. EXPLAIN ANALYZE runs any statement.
bool may_leave_effects(DUCKDB_V2_STATEMENT_TYPE type, const SqlTokens& tokens) {
  return std::ranges::any_of(tokens, [type](const SqlToken& token) {
    if (token.word == "COPY") return true;
    return type == DUCKDB_V2_STATEMENT_TYPE_EXPLAIN && token.is_word() &&
           (equal_ignoring_case(token.name(), "ANALYZE") || equal_ignoring_case(token.name(), "ANALYSE"));
  });
}

// Whether a file or one of Strom's streams failed, as opposed to the statement itself.
bool is_read_failure(const Error& error) {
  if (error.code != kQueryInvalid) return error.code == kQueryFailed;
  return error.message.starts_with("IO Error") || error.message.starts_with("Permission Error") ||
         error.message.contains(".parquet");
}

// DuckDB reports a lake file that is gone as it would a user's file.
Error with_expiry_hint(Error error) {
  if (error.code != kQueryInvalid || !error.message.starts_with("IO Error") ||
      !error.message.contains(".parquet"))
    return error;
  return make_error(kQueryFailed, "{}. A lake snapshot may have expired during the scan; run it again",
                    error.message);
}

}  // namespace

// A locked session never learns the path of a lake file, and has no access to any.
Status QueryRunner::start() {
  duckdb_v2_connection_handle connection = session_.connection();
  STROM_TRY(register_tables(connection, access_));
  if (!settings_.locked) {
    STROM_TRY(register_direct_functions(connection, access_.direct));
    STROM_TRY(register_switch(connection, kDirectScanSetting,
                              "Whether DuckDB reads the local lake files of Strom's tables itself"));
    STROM_TRY(
        register_switch(connection, kDirectRetrySetting,
                        "Whether a statement whose direct scan fails is run again with Strom's reader"));
  }
  return session_.configure(settings_);
}

Result<bool> QueryRunner::setting(std::string_view name) const {
  const duckdb_v2_str text = duckdb_text(name);
  duckdb_v2_config_handle config = nullptr;
  DUCKDB_V2_SETTING_SCOPE scope{};
  auto value = STROM_DUCKDB_OWNER(value);
  bool is_null = false;
  bool enabled = false;
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_config, session_.connection(), &config));
  STROM_TRY(STROM_DUCKDB_CALL(config_get_option_value, config, &text, value.out(), &scope));
  STROM_TRY(STROM_DUCKDB_CALL(value_is_null, value.get(), &is_null));
  if (!is_null) STROM_TRY(STROM_DUCKDB_CALL(value_get_bool, value.get(), &enabled));
  return enabled;
}

Result<bool> QueryRunner::learn_filters(const DuckdbStatement& statement) {
  auto prepared = STROM_DUCKDB_OWNER(prepared_statement);
  bool reusable = false;
  access_.direct.begin_learning();
  STROM_TRY(STROM_DUCKDB_CALL(prepared_statement_create, session_.connection(), statement.get(),
                              /*require_cacheable=*/false, prepared.out()));
  STROM_TRY(STROM_DUCKDB_CALL(prepared_statement_reuses_plan, prepared.get(), &reusable));
  return reusable;
}

Status QueryRunner::share_repeated_rows(const SqlTokens& tokens) {
  const bool repeats = repeats_common_table(tokens);
  for (const auto& [path, mentions] : access_.mentions) {
    // The text of a view or a macro may repeat a common table expression too.
    const bool is_named_once =
        mentions < 2 && !repeats && count_names(tokens, path.table) > 0 && !access_.view_has_with;
    catalog_.cut()->use_of(path).is_named_once = is_named_once;
    if (mentions < 2 && !repeats && !access_.view_has_with) continue;
    const std::optional<model::TableInfo> table = STROM_TRY(catalog_.find(path));
    catalog_.cut()->use_of(path).shares_rows = table && scan::should_share_rows(catalog_.source(), *table);
  }
  return {};
}

Result<QueryShape> QueryRunner::shape_of(const std::string& text, const SqlTokens& tokens,
                                         const columnar::Batch& parameters) {
  constexpr size_t kMaxShapedTokens = 4096;
  const auto has = [&](std::string_view word) {
    return std::ranges::count(tokens, word, &SqlToken::word) > 0;
  };
  const bool may_be_top = has("ORDER") && has("LIMIT") && !has("GROUP") && !access_.replaced.empty();
  const bool may_be_count = access_.is_plain_count && !access_.explained && !access_.replaced.empty();
  const bool may_join =
      access_.replaced.size() > 1 ||
      (access_.replaced.size() == 1 && access_.mentions[access_.replaced.begin()->second] > 1);
  if (tokens.size() > kMaxShapedTokens || (!may_be_top && !may_join && !may_be_count)) return QueryShape();
  // A collation would make strings equal that are different keys.
  const auto settings =
      settings_.locked
          ? std::vector<std::string>()
          : STROM_TRY(session_.strings(
                "SELECT concat(current_setting('default_collation'), '/', current_setting('default_order'), "
                "'/', current_setting('default_null_order'))"));
  if (!settings.empty() && !settings.front().starts_with('/')) return QueryShape();
  const auto json = STROM_TRY(session_.strings(
      fmt::format("SELECT system.json_serialize_sql({}, skip_null := true, skip_empty := true)::VARCHAR",
                  string_literal(text))));
  const auto table = [this](const SqlName& name, size_t count) -> std::optional<ShapeContext::Table> {
    const auto path = access_.replaced.find(name);
    if (path == access_.replaced.end() || std::cmp_not_equal(access_.mentions[path->second], count))
      return std::nullopt;
    const auto found = catalog_.find(path->second);
    if (!found.ok() || !*found) return std::nullopt;
    return ShapeContext::Table{path->second, sql_column_names((*found)->schema.columns())};
  };
  const auto integer_parameter = [&](const std::string& name) -> std::optional<int64_t> {
    const auto number =
        parameters != nullptr ? parse_integer<int>(name, 1, parameters->num_columns()) : std::nullopt;
    if (!number || parameters->num_rows() != 1 ||
        !arrow::is_integer(parameters->column(*number - 1)->type_id()))
      return std::nullopt;
    return parse_integer<int64_t>(parameters->column(*number - 1)
                                      ->GetScalar(0)
                                      .ValueOr(arrow::MakeNullScalar(arrow::utf8()))
                                      ->ToString());
  };
  const auto is_macro = [this](const std::string& name) {
    return catalog_.expander().macros().names.contains(name);
  };
  const bool has_default_order =
      settings.empty() || (settings.front().starts_with("/ASC") && settings.front().ends_with("/NULLS_LAST"));
  return find_query_shape(json.empty() ? "" : json.front(),
                          {table, is_macro, integer_parameter, has_default_order});
}

Result<SqlResult> QueryRunner::run_widening(const DuckdbStatement& statement,
                                            const std::vector<std::string>& types,
                                            const columnar::Batch& parameters) {
  while (true) {
    SqlResult result = STROM_TRY(session_.run(statement, types, parameters));
    if (access_.explained) return result;
    if (const auto& counted = access_.derived.counted_rows())
      result.rows = with_counted_rows(std::move(result.rows), counted);
    if (!access_.derived.is_bounded()) return result;
    std::vector<columnar::Batch> batches;
    int64_t rows = 0;
    while (columnar::Batch batch = STROM_TRY(result.rows()))
      rows += batches.emplace_back(std::move(batch))->num_rows();
    result.rows = [batches = std::move(batches), next = size_t{0}]() mutable -> Result<columnar::Batch> {
      return next < batches.size() ? std::move(batches[next++]) : columnar::Batch();
    };
    if (rows == access_.derived.top()->limit) return result;
    if (catalog_.cancelled()) return make_error(kQueryInterrupted, "the query was cancelled");
    access_.derived.widen();
  }
}

Result<SqlResult> QueryRunner::run_parsed(const DuckdbStatement& statement, const std::string& text,
                                          const SqlTokens& tokens, const columnar::Batch& parameters) {
  // Binding first tells which tables the statement reads. Execution reports any error.
  access_.direct.begin_binding();
  access_.mentions.clear();
  access_.replaced.clear();
  access_.derived.begin_statement();
  access_.view_has_with = false;
  const auto bound = session_.bind(statement);
  STROM_TRY(share_repeated_rows(tokens));
  const std::vector<std::string> types = bound.ok() ? *bound : std::vector<std::string>();
  const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(DuckdbSession::type_of(statement));
  if (type != DUCKDB_V2_STATEMENT_TYPE_SET && access_.intervals + kept_intervals_ > 1)
    STROM_TRY(merging_.suspend(session_.connection()));
  if ((type == DUCKDB_V2_STATEMENT_TYPE_SELECT || access_.explained) && bound.ok()) {
    if (auto shape = shape_of(without_explain(text, tokens), tokens, parameters); shape.ok()) {
      // DuckDB cannot see that two scans of one table have different filters, and would merge their joins.
      const auto is_repeated = [](const JoinLink& link) {
        return link.target.of.count > 1 || link.source.of.count > 1;
      };
      if (std::ranges::any_of(shape->links, is_repeated)) STROM_TRY(merging_.suspend(session_.connection()));
      access_.derived.set_shape(*std::move(shape));
    }
  }
  const bool is_kept = type == DUCKDB_V2_STATEMENT_TYPE_CREATE || type == DUCKDB_V2_STATEMENT_TYPE_PREPARE;
  if (is_kept && !scans_at_once(type, tokens)) kept_intervals_ += access_.intervals;
  // The values of parameters are not known when the filters are learned.
  const bool has_parameters = parameters != nullptr && parameters->num_columns() > 0;
  const bool direct = !settings_.locked && bound.ok() && access_.direct.has_candidates() && !has_parameters &&
                      scans_at_once(type, tokens) && STROM_TRY(setting(kDirectScanSetting));
  const bool may_retry =
      direct && !may_leave_effects(type, tokens) && STROM_TRY(setting(kDirectRetrySetting));
  if (const Result<bool> learned = direct ? learn_filters(statement) : false; learned.ok() && *learned) {
    access_.direct.begin_running(is_top_n(tokens) ? settings_.spill_directory : "");
  } else {
    access_.direct.end();
  }
  if (catalog_.cancelled()) return make_error(kQueryInterrupted, "the query was cancelled");
  Result<SqlResult> result = run_widening(statement, types, parameters);
  if (!access_.direct.replaced_any()) return result;
  if (result.ok()) {
    result->rows = [rows = std::move(result->rows),
                    tail = access_.direct.tail_file()]() mutable -> Result<columnar::Batch> {
      Result<columnar::Batch> batch = rows();
      return batch.ok() ? batch : with_expiry_hint(batch.error());
    };
    return result;
  }
  Error failure = catalog_.explain(with_expiry_hint(result.error()));
  if (!may_retry || !is_read_failure(failure)) return failure;
  // No row has been returned. Strom's reader plans again, as often as the snapshot expires.
  access_.direct.end();
  catalog_.forget_failure();
  result = run_widening(statement, types, parameters);
  // The first failure has aborted the user's transaction, if there is one.
  if (!result.ok() && result.error().message.starts_with("TransactionContext Error")) return failure;
  return result;
}

Result<SqlResult> QueryRunner::run(const std::string& text, const SqlTokens& written,
                                   const columnar::Batch& parameters) {
  STROM_TRY(merging_.resume(session_.connection()));
  const DuckdbStatement statement = STROM_TRY(session_.parse(text));
  const SqlTokens tokens = STROM_TRY(session_.tokenize(text));
  std::list<std::pair<std::string, SqlTokens>> quoted_queries;  // The tokens point into the text.
  for (size_t i = 2; i < written.size(); ++i) {
    if (written[i].kind != SqlToken::Kind::kString ||
        !starts_with(std::span(written).subspan(i - 2), {"QUERY", "("}))
      continue;
    auto& query = quoted_queries.emplace_back(written[i].name(), SqlTokens());
    query.second = STROM_TRY(session_.tokenize(query.first));
  }
  access_.may_only_count = may_only_count(tokens);
  access_.is_plain_count = access_.may_only_count && std::ranges::none_of(tokens, [](const SqlToken& token) {
                             return token.word == "WHERE" || token.word == "GROUP" || token.word == "JOIN" ||
                                    token.word == "," || token.word == "OVER" || token.word == "DISTINCT";
                           });
  access_.intervals = count_intervals(text);
  for (int i = 0; parameters != nullptr && i < parameters->num_columns(); ++i) {
    access_.intervals += may_be_interval(*parameters->column(i)) ? 1 : 0;
  }
  for (const auto& query : quoted_queries) access_.intervals += count_intervals(query.first);
  access_.written = {&written};
  for (const auto& query : quoted_queries) access_.written.push_back(&query.second);
  if (starts_with(tokens, {"EXPLAIN"})) access_.explained.emplace();
  Result<SqlResult> result = run_parsed(statement, text, tokens, parameters);
  if (const auto scans = std::exchange(access_.explained, std::nullopt); scans && result.ok())
    explain_indexes(*result, *scans, catalog_, access_.derived);
  access_.may_only_count = access_.is_plain_count = false;
  access_.written.clear();
  access_.direct.end();
  return result;
}

}  // namespace strom::sql
