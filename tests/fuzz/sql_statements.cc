#include "tests/fuzz/sql_statements.h"

#include <algorithm>
#include <cctype>

#include "sql/rewrite/column_spelling.h"
#include "sql/rewrite/rewrite.h"

namespace strom::fuzz {

namespace {

// Spaces separate the tokens, because the fuzzer does not load DuckDB.
sql::SqlTokens spaced_tokens(std::string_view text) {
  using Kind = sql::SqlToken::Kind;
  sql::SqlTokens tokens;
  for (size_t begin = 0; begin < text.size();) {
    const std::string_view token = text.substr(begin, text.find(' ', begin) - begin);
    begin += token.size() + 1;
    if (token.empty()) continue;
    const auto first = static_cast<unsigned char>(token.front());
    Kind kind = first == '\'' ? Kind::kString : Kind::kOther;
    if (std::isupper(first) != 0) kind = Kind::kKeyword;
    if (std::islower(first) != 0 || first == '_' || first == '"') kind = Kind::kIdentifier;
    tokens.push_back({kind, token, to_upper(token)});
  }
  return tokens;
}

// The cluster has every table whose name begins with `t`.
class TablesWithT final : public sql::NameResolver {
 public:
  Result<std::optional<sql::ClusterTable>> table(const sql::SqlName& name) override {
    if (!name.back().starts_with('t')) return std::optional<sql::ClusterTable>();
    return std::optional(sql::ClusterTable{"d", name.back(), {"id"}});
  }
  Result<bool> is_duckdb_table(const sql::SqlName&) override { return false; }
  Result<std::optional<std::string>> database(const sql::SqlName&) override { return current_database(); }
  std::optional<std::string> current_database() const override { return "d"; }
};

// Only a statement that has the second spelling of a column may be refused for it.
void check_spelling(std::string_view text, const sql::SqlTokens& tokens) {
  const std::vector<model::Column> columns{{"N", model::DataType::integer()},
                                           {"n", model::DataType::integer()}};
  const auto others = [](const sql::SqlName& name) {
    return std::vector<std::string>(name.back() == "t2" ? 1 : 0, "N");
  };
  const Status checked =
      sql::check_column_spelling(tokens, {"d.t", columns, others, {"m"}, [](const std::string&) {}});
  STROM_CHECK(checked.ok() || text.contains('n'),
              "a statement was refused for a column that it does not name");
}

}  // namespace

void sql_statements(ByteView input) {
  const std::string_view text = as_text(input);
  const sql::SqlTokens tokens = spaced_tokens(text);
  TablesWithT resolver;
  const auto first = sql::rewrite_statement(text, tokens, resolver, sql::MetadataOwner::kClusterTables);
  if (first.ok()) check_spelling(text, tokens);
  if (!first.ok() || first->owner_matters) return;
  const auto second = sql::rewrite_statement(text, tokens, resolver, sql::MetadataOwner::kOtherSources);
  STROM_CHECK(second.ok() && second->text == first->text, "the owner of the metadata columns mattered");
}

std::vector<Buffer> sql_statement_seeds() {
  std::vector<Buffer> seeds;
  for (const std::string_view text :
       {"WITH c ( n ) AS ( SHOW TABLES FROM d ) SELECT DISTINCT ON ( n ) * EXCLUDE id , d . t . __offset "
        "FROM c , t",
        "FROM x : t AT ( VERSION => 1 ) SEMI JOIN ( t2 y NATURAL JOIN f ( 1 ) ) ON [ __bucket ] UNION TABLE "
        "t",
        "SELECT COLUMNS ( 'a' ) , t . * , current_schema ( ) FROM t PIVOT ( s FOR __offset IN ( 1 ) ) , t",
        "CREATE VIEW v AS FROM ( DESCRIBE t ) , information_schema . tables , t WHERE __timestamp > 1"})
    seeds.push_back(seed({}, text));
  return seeds;
}

}  // namespace strom::fuzz
