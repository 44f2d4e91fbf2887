// SqlEngine on DuckDB.
#include <algorithm>
#include <optional>

#include <arrow/c/bridge.h>
#include <arrow/record_batch.h>
#include <fmt/ranges.h>

#include "columnar/arrow_status.h"
#include "query/duckdb_tables.h"
#include "query/spill_directory.h"
#include "query/sql_engine.h"

namespace strom::query {

namespace {

constexpr idx_t kResultBatchRows = 16'384;

using Statement = DuckdbOwner<duckdb_v2_sql_statement_handle>;
using ArrowResult = DuckdbOwner<duckdb_v2_arrow_result_handle>;

struct Token {
  std::string_view text;
  std::string word;  // in upper case
  bool terminator = false;
};

struct Tokens {
  std::vector<Token> tokens;  // without comments
  bool unterminated = false;
};

std::string string_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

std::string list_literal(const std::vector<std::string>& texts) {
  std::vector<std::string> literals;
  std::ranges::transform(texts, std::back_inserter(literals), string_literal);
  return fmt::format("[{}]::VARCHAR[]", fmt::join(literals, ", "));
}

std::vector<std::string> settings_of(const SqlOptions& options, const std::string& spill_directory) {
  std::vector<std::string> settings{"autoinstall_known_extensions = false", "TimeZone = 'UTC'"};
  if (options.memory_bytes > 0) settings.push_back(fmt::format("memory_limit = '{}B'", options.memory_bytes));
  if (options.sandbox) {
    settings.insert(settings.end(),
                    {"autoload_known_extensions = false", "allow_persistent_secrets = false",
                     "temp_directory = ''", "enable_external_access = false", "lock_configuration = true"});
    return settings;
  }
  settings.push_back("temp_directory = " + string_literal(spill_directory));
  return settings;
}

bool starts_with(const std::vector<Token>& tokens, std::initializer_list<std::string_view> words) {
  return tokens.size() >= words.size() &&
         std::ranges::equal(words, std::span(tokens).first(words.size()), {}, {}, &Token::word);
}

Result<std::vector<std::string>> type_names(duckdb_v2_schema_handle schema) {
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(schema_get_count, schema, &count));
  std::vector<std::string> names(count);
  for (idx_t i = 0; i < count; ++i) {
    duckdb_v2_str name{};
    duckdb_v2_logical_type_handle type = nullptr;
    idx_t length = 0;
    STROM_TRY(STROM_DUCKDB_CALL(schema_get_field, schema, i, &name, &type));
    STROM_TRY(STROM_DUCKDB_CALL(logical_type_to_text, type, nullptr, idx_t{0}, &length));
    names[i].resize(length);
    STROM_TRY(STROM_DUCKDB_CALL(logical_type_to_text, type, names[i].data(), length + 1, &length));
  }
  return names;
}

Result<columnar::Batch> import_batch(ArrowArray& array, const columnar::SchemaPtr& schema) {
  if (array.release == nullptr) return columnar::Batch();
  return columnar::from_arrow(arrow::ImportRecordBatch(&array, schema));
}

class DuckdbEngine final : public SqlEngine {
 public:
  DuckdbEngine(const Source& source, const SqlOptions& options)
      : sandbox_(options.sandbox), catalog_(source, options.database) {}

  Status start(const SqlOptions& options) {
    const duckdb_v2_str memory = duckdb_text(":memory:");
    STROM_TRY(STROM_DUCKDB_CALL(environment_create, environment_.out()));
    STROM_TRY(STROM_DUCKDB_CALL(instance_create, environment_.get(), instance_.out()));
    STROM_TRY(STROM_DUCKDB_CALL(instance_attach, instance_.get(), nullptr, &memory, nullptr, true));
    STROM_TRY(STROM_DUCKDB_CALL(connection_create, instance_.get(), connection_.out()));
    STROM_TRY(register_tables(connection_.get(), catalog_));
    if (!sandbox_) spill_.emplace();
    for (const std::string& setting : settings_of(options, spill_ ? spill_->path() : "")) {
      const ArrowResult result = STROM_TRY(run(STROM_TRY(parse("SET " + setting))));
      idx_t changed = 0;
      STROM_TRY(STROM_DUCKDB_CALL(arrow_result_drain, result.get(), &changed));
    }
    return {};
  }

  Result<SqlScript> split(const std::string& text) override {
    const Tokens all = STROM_TRY(tokenize(text));
    SqlScript script;
    const char* begin = nullptr;
    for (const Token& token : all.tokens) {
      if (!token.terminator) {
        if (begin == nullptr) begin = token.text.data();
      } else if (begin != nullptr) {
        script.statements.emplace_back(std::exchange(begin, nullptr), token.text.data());
      }
    }
    if (begin != nullptr) script.statements.emplace_back(begin, text.data() + text.size());
    script.terminated = begin == nullptr && !all.unterminated;
    return script;
  }

  Result<SqlResult> execute(const std::string& statement) override {
    catalog_.begin_statement();
    auto result = execute_text(statement);
    if (!result.ok()) return catalog_.explain(result.error());
    return result;
  }

  void interrupt() override {
    catalog_.cancelled() = true;
    interrupt_(connection_.get(), nullptr);
  }

 private:
  Result<Tokens> tokenize(std::string_view text) {
    if (text.contains('\0')) return make_error(kQueryInvalid, "the SQL text contains a NUL byte");
    const duckdb_v2_str sql = duckdb_text(text);
    auto iterator = STROM_DUCKDB_OWNER(token_iterator);
    Tokens all;
    STROM_TRY(STROM_DUCKDB_CALL(tokenize_sql, connection_.get(), &sql, iterator.out()));
    STROM_TRY(STROM_DUCKDB_CALL(token_iterator_ends_unterminated, iterator.get(), &all.unterminated));
    while (true) {
      DUCKDB_V2_TOKEN_TYPE type{};
      idx_t start = 0;
      idx_t length = 0;
      STROM_TRY(STROM_DUCKDB_CALL(token_iterator_next, iterator.get(), &type, &start, &length));
      if (type == DUCKDB_V2_TOKEN_TYPE_END_OF_INPUT) return all;
      if (type == DUCKDB_V2_TOKEN_TYPE_COMMENT) continue;
      Token& token = all.tokens.emplace_back(
          Token{text.substr(start, length), {}, type == DUCKDB_V2_TOKEN_TYPE_TERMINATOR});
      for (const unsigned char c : token.text) token.word += static_cast<char>(std::toupper(c));
    }
  }

  Result<Statement> parse(const std::string& text) {
    auto iterator = STROM_DUCKDB_OWNER(statement_iterator);
    Statement statement = STROM_DUCKDB_OWNER(sql_statement);
    STROM_TRY(STROM_DUCKDB_CALL(parse_sql, connection_.get(), text.c_str(), iterator.out()));
    STROM_TRY(STROM_DUCKDB_CALL(statement_iterator_next, iterator.get(), statement.out()));
    if (statement.get() == nullptr) return make_error(kQueryInvalid, "expected a SQL statement, found none");
    return statement;
  }

  Result<ArrowResult> run(const Statement& statement) {
    ArrowResult result = STROM_DUCKDB_OWNER(arrow_result);
    STROM_TRY(STROM_DUCKDB_CALL(statement_execute_arrow, connection_.get(), statement.get(), nullptr, nullptr,
                                idx_t{0}, kResultBatchRows, result.out()));
    return result;
  }

  static Result<DUCKDB_V2_STATEMENT_TYPE> kind_of(const Statement& statement) {
    DUCKDB_V2_STATEMENT_TYPE type{};
    STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_type, statement.get(), &type));
    return type;
  }

  // DuckDB's own SHOW statements do not know the cluster. Other statements are returned unchanged.
  Result<std::string> rewrite_show(const std::string& text, const std::vector<Token>& tokens) {
    if (tokens.size() == 2 && starts_with(tokens, {"SHOW", "DATABASES"})) {
      const auto names = STROM_TRY(catalog_.databases());
      return fmt::format("SELECT unnest({}) AS name ORDER BY ALL", list_literal(names));
    }
    std::optional<std::string> database;
    if (tokens.size() == 2 && starts_with(tokens, {"SHOW", "TABLES"})) {
      database = catalog_.database();
    } else if (tokens.size() == 4 && starts_with(tokens, {"SHOW", "TABLES", "FROM"})) {
      database = tokens[3].text;
      std::erase(*database, '"');
    } else if (tokens.size() != 3 || !starts_with(tokens, {"SHOW", "ALL", "TABLES"})) {
      return text;
    }
    std::vector<std::string> databases;
    std::vector<std::string> names;
    for (model::TablePath& path : STROM_TRY(catalog_.list(database))) {
      databases.push_back(std::move(path.database));
      names.push_back(std::move(path.table));
    }
    const std::string first = database ? "" : fmt::format("unnest({}) AS database,", list_literal(databases));
    return fmt::format("SELECT {} unnest({}) AS name ORDER BY ALL", first, list_literal(names));
  }

  // The number of tokens in `EXPLAIN [ANALYZE] [VERBOSE] [(OPTIONS)]`. A parenthesis may also open the query
  // itself, in which case what follows it is no statement.
  size_t explain_prefix(const std::string& text, const std::vector<Token>& tokens) {
    size_t next = 1;
    const auto is_next = [&](std::string_view word) {
      return next < tokens.size() && tokens[next].word == word;
    };
    if (is_next("ANALYZE") || is_next("ANALYSE")) ++next;
    if (is_next("VERBOSE")) ++next;
    if (!is_next("(")) return next;
    const size_t opening = next;
    for (int depth = 0; next < tokens.size() && (depth > 0 || next == opening); ++next)
      depth += (is_next("(") ? 1 : 0) - (is_next(")") ? 1 : 0);
    const bool has_options =
        next < tokens.size() && parse({tokens[next].text.begin(), std::string_view(text).end()}).ok();
    return has_options ? next : opening;
  }

  Status require_query(const std::string& text, std::vector<Token> tokens) {
    if (starts_with(tokens, {"EXPLAIN"})) {
      STROM_TRY(parse(text));  // a syntax error quotes the user's whole text
      tokens.erase(tokens.begin(), tokens.begin() + static_cast<ptrdiff_t>(explain_prefix(text, tokens)));
    }
    if (tokens.empty()) return make_error(kQueryInvalid, "expected a query, found none");
    const std::string query(tokens.front().text.begin(), std::string_view(text).end());
    const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(kind_of(STROM_TRY(parse(query))));
    const std::string& first = tokens.front().word;
    // PIVOT expands into several statements.
    const bool pivots = type == DUCKDB_V2_STATEMENT_TYPE_MULTI &&
                        (first == "PIVOT" || first == "SELECT" || first == "WITH" || first == "FROM");
    if (type == DUCKDB_V2_STATEMENT_TYPE_SELECT || pivots) return {};
    return make_error(kQueryInvalid, "only queries are allowed here, found a statement that begins with {}",
                      first);
  }

  Result<SqlResult> execute_text(const std::string& given) {
    const std::vector<Token> tokens = STROM_TRY(tokenize(given)).tokens;
    const std::string text = STROM_TRY(rewrite_show(given, tokens));
    if (sandbox_ && text == given) STROM_TRY(require_query(given, tokens));
    const Statement statement = STROM_TRY(parse(text));
    const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(kind_of(statement));
    // Binding first tells the catalog how many tables the statement reads. Execution reports any error.
    auto bound = STROM_DUCKDB_OWNER(schema);
    (void)STROM_DUCKDB_CALL(statement_bind, connection_.get(), statement.get(), bound.out(), nullptr);
    auto running = run(statement);
    if (!running.ok()) return with_write_hint(running.error(), type);
    SqlResult result = STROM_TRY(first_rows(*std::move(running)));
    if (bound.get() != nullptr) result.types = STROM_TRY(type_names(bound.get()));
    if (result.types.size() != static_cast<size_t>(result.schema->num_fields())) {
      result.types.clear();
      for (const auto& field : result.schema->fields()) result.types.push_back(field->type()->ToString());
    }
    // Arrow would get their internal encoding.
    for (const std::string& name : result.types) {
      const std::string_view element = std::string_view(name).substr(0, name.find('['));
      if (element == "BIT" || element == "BIGNUM")
        return make_error(kQueryInvalid, "a result cannot have the type {}; cast it to VARCHAR", element);
    }
    if (type == DUCKDB_V2_STATEMENT_TYPE_EXPLAIN) result.kind = SqlResult::Kind::kPlan;
    return result;
  }

  static Error with_write_hint(Error error, DUCKDB_V2_STATEMENT_TYPE type) {
    const bool writes = type == DUCKDB_V2_STATEMENT_TYPE_INSERT || type == DUCKDB_V2_STATEMENT_TYPE_UPDATE ||
                        type == DUCKDB_V2_STATEMENT_TYPE_DELETE || type == DUCKDB_V2_STATEMENT_TYPE_DROP ||
                        type == DUCKDB_V2_STATEMENT_TYPE_ALTER || type == DUCKDB_V2_STATEMENT_TYPE_MERGE_INTO;
    if (writes && error.code == kQueryInvalid) {
      error.message =
          "Strom's tables are read-only in SQL; change them with strom append, upsert, delete and table. " +
          error.message;
    }
    return error;
  }

  Result<SqlResult> first_rows(ArrowResult running) {
    ArrowArray array{};
    STROM_TRY(STROM_DUCKDB_CALL(arrow_result_fetch_array, running.get(), &array));
    // A statement that expands into several has a schema only now.
    ArrowSchema exported{};
    const Status described = STROM_DUCKDB_CALL(arrow_result_get_schema, running.get(), &exported);
    auto schema = described.ok() ? columnar::from_arrow(arrow::ImportSchema(&exported)) : described.error();
    if (!schema.ok()) {
      if (array.release != nullptr) array.release(&array);
      return schema.error();
    }
    SqlResult result{.schema = *schema};
    columnar::Batch first = STROM_TRY(import_batch(array, *schema));
    DUCKDB_V2_RESULT_TYPE shape{};
    STROM_TRY(STROM_DUCKDB_CALL(arrow_result_get_result_type, running.get(), &shape));
    if (shape == DUCKDB_V2_RESULT_TYPE_NOTHING) result.kind = SqlResult::Kind::kNothing;
    result.rows = [this, running = std::move(running), first = std::move(first),
                   schema = *schema]() mutable -> Result<columnar::Batch> {
      if (first != nullptr) return std::exchange(first, nullptr);
      ArrowArray next{};
      const Status fetched = STROM_DUCKDB_CALL(arrow_result_fetch_array, running.get(), &next);
      if (!fetched.ok()) return catalog_.explain(fetched.error());
      return import_batch(next, schema);
    };
    return result;
  }

  const bool sandbox_;
  std::optional<SpillDirectory> spill_;  // It must outlive the DuckDB instance.
  SqlCatalog catalog_;
  DuckdbOwner<duckdb_v2_environment_handle> environment_ = STROM_DUCKDB_OWNER(environment);
  DuckdbOwner<duckdb_v2_instance_handle> instance_ = STROM_DUCKDB_OWNER(instance);
  DuckdbOwner<duckdb_v2_connection_handle> connection_ = STROM_DUCKDB_OWNER(connection);
  // Resolved ahead, because a signal handler must not call dlsym().
  decltype(&duckdb_v2_connection_interrupt) interrupt_ = STROM_DUCKDB(connection_interrupt);
};

}  // namespace

Result<std::unique_ptr<SqlEngine>> SqlEngine::open(const Source& source, const SqlOptions& options) {
  STROM_TRY(load_duckdb());
  auto engine = std::make_unique<DuckdbEngine>(source, options);
  STROM_TRY(engine->start(options));
  return std::unique_ptr<SqlEngine>(std::move(engine));
}

}  // namespace strom::query
