#include "ingest/mysql/statement.h"

#include "base/strings.h"

namespace strom::ingest::mysql {
namespace {

constexpr std::string_view kIfExists = "IF EXISTS|IF NOT EXISTS";
constexpr std::string_view kIndexOrConstraint =
    "INDEX|KEY|UNIQUE|FULLTEXT|SPATIAL|VECTOR INDEX|FOREIGN|CHECK|CONSTRAINT";
constexpr std::string_view kHarmlessClauses =
    "ALTER|ALGORITHM|LOCK|FORCE|ENABLE KEYS|DISABLE KEYS|RENAME INDEX|RENAME KEY|WITH VALIDATION|WITHOUT "
    "VALIDATION|"
    "AUTO_INCREMENT|AVG_ROW_LENGTH|CHARACTER "
    "SET|CHARSET|CHECKSUM|COLLATE|COMMENT|COMPRESSION|DEFAULT|ENCRYPTED|"
    "ENCRYPTION|ENGINE|KEY_BLOCK_SIZE|MAX_ROWS|MIN_ROWS|PACK_KEYS|PAGE_COMPRESSED|ROW_FORMAT|STATS_AUTO_"
    "RECALC|"
    "STATS_PERSISTENT|STATS_SAMPLE_PAGES|TABLESPACE";
// These end the statement, and may contain commas.
constexpr std::string_view kHarmlessLastClauses =
    "ORDER BY|PARTITION BY|REMOVE PARTITIONING|ADD PARTITION|COALESCE PARTITION|REBUILD PARTITION|OPTIMIZE "
    "PARTITION|"
    "ANALYZE PARTITION|CHECK PARTITION";
constexpr std::string_view kNotStrictReason =
    "ALTER TABLE converted a column without a strict sql_mode, which may have changed its values";

bool fills_existing_rows(SqlCursor definition) {
  if (definition.contains("NOT NULL|AS (|AUTO_INCREMENT")) return true;
  while (definition.skip_past("DEFAULT")) {
    if (!definition.at("NULL")) return true;
  }
  return false;
}

class StatementClassifier {
 public:
  using enum Statement::Kind;

  StatementClassifier(SqlCursor sql, const StatementContext& context) : sql_(sql), context_(context) {}

  Statement classify() {
    while (sql_.accept("SET STATEMENT")) sql_.skip_past("FOR");
    if (sql_.accept("BEGIN")) return {kBegin};
    if (sql_.accept("COMMIT")) return {kCommit};
    if (sql_.accept("XA START")) return {kBeginXa};
    if (sql_.accept("SAVEPOINT")) return {kSavepoint};
    if (sql_.accept("ROLLBACK")) return {sql_.empty() ? kRollback : kRollbackToSavepoint};
    if (sql_.accept("TRUNCATE TABLE|TRUNCATE")) return break_listed("the source table was truncated");
    if (sql_.accept("DROP TABLE|DROP TABLES")) return break_listed("the source table was dropped");
    if (sql_.accept("RENAME TABLE|RENAME TABLES"))
      return break_listed("the source table was renamed or replaced");
    if (sql_.accept("REPAIR TABLE|REPAIR TABLES")) return break_listed("the source table was repaired");
    if (sql_.accept("DROP DATABASE|DROP SCHEMA|CREATE OR REPLACE DATABASE|CREATE OR REPLACE SCHEMA")) {
      sql_.accept(kIfExists);
      return {kBreaksDatabase, {{.schema = sql_.next()}}, "the source database was dropped"};
    }
    // The row format logs CREATE TABLE ... SELECT without its query, which could call a function that writes.
    if (sql_.at("CREATE TABLE|CREATE TEMPORARY|CREATE OR REPLACE TABLE") && sql_.contains("SELECT"))
      return logged_as_statement();
    if (sql_.accept("CREATE OR REPLACE TABLE"))
      return {kBreaksTables, {table_name(sql_)}, "the source table was replaced"};
    if (sql_.accept("ALTER")) return alter();
    if (sql_.empty() ||
        sql_.at("CREATE|DROP|GRANT|REVOKE|RENAME USER|SET PASSWORD|SET DEFAULT ROLE|FLUSH|ANALYZE TABLE|"
                "ANALYZE TABLES|OPTIMIZE|REPAIR VIEW|INSTALL|UNINSTALL|RELEASE|XA")) {
      return {};
    }
    return writes_only_system_table() ? Statement{} : logged_as_statement();
  }

 private:
  // Through triggers, views and functions, a statement can change tables that it does not name.
  static Statement logged_as_statement() { return {kBreaksAll, {}, std::string(kStatementFormatReason)}; }

  // Hosted services log their heartbeats like this. System tables cannot have triggers.
  bool writes_only_system_table() {
    return sql_.accept("INSERT INTO|REPLACE INTO|UPDATE|DELETE FROM") && table_name(sql_).schema == "mysql" &&
           (sql_.empty() || sql_.at("(|VALUES|SET|WHERE"));
  }

  SourceName table_name(SqlCursor& sql) const {
    sql.accept(kIfExists);
    sql.accept(".");
    std::string first = sql.next();
    if (sql.accept(".")) return {std::move(first), sql.next()};
    return {context_.database, std::move(first)};
  }

  Statement break_listed(std::string reason) {
    Statement statement{kBreaksTables, {table_name(sql_)}, std::move(reason)};
    while (sql_.skip_past(",|TO")) statement.tables.push_back(table_name(sql_));
    return statement;
  }

  Statement alter() {
    sql_.accept("ONLINE");
    const bool ignores_errors = sql_.accept("IGNORE");
    sql_.accept("ONLINE");
    if (!sql_.accept("TABLE")) return {};
    Statement statement{kAltersTable, {table_name(sql_)}};
    if (ignores_errors) statement.reason = "ALTER IGNORE TABLE may have deleted or changed rows";
    if (sql_.accept("WAIT")) sql_.next();
    sql_.accept("NOWAIT");
    while (!sql_.empty() && !sql_.at(kHarmlessLastClauses)) {
      // Reorganizing LIST partitions deletes the rows whose values are no longer listed.
      if (sql_.at("REORGANIZE PARTITION") && !sql_.contains("VALUES IN")) break;
      std::string reason = judge_clause(sql_.next_clause(), statement);
      if (statement.reason.empty()) statement.reason = std::move(reason);
    }
    if (!statement.reason.empty()) statement.kind = kBreaksTables;
    return statement;
  }

  // These return why the clause stops the table, or nothing.
  std::string judge_clause(SqlCursor clause, Statement& statement) const {
    if (has_cascade(clause) && !context_.dialect.ignore_cascades)
      return "the source table got a cascading foreign key, whose changes the binlog omits";
    if (clause.contains("SYSTEM VERSIONING")) return "the system versioning of the source table was changed";
    if (clause.at(kHarmlessClauses)) {
      if (!clause.at("ALTER") && clause.skip_past("ENGINE =|ENGINE") && to_upper(clause.next()) != "INNODB")
        return "the storage engine of the source table was changed";
      return {};
    }
    if (clause.accept("ADD")) return clause.at(kIndexOrConstraint) ? "" : judge_addition(clause, statement);
    if (clause.at("MODIFY|CHANGE")) return judge_redefinition(clause, statement);
    if (clause.at("CONVERT TO") && !clause.contains("BINARY"))
      return std::string(strict() ? "" : kNotStrictReason);
    if (clause.accept("RENAME COLUMN")) return fmt::format("column {} was renamed", clause.next());
    if (clause.accept("RENAME TO|RENAME AS|RENAME =|RENAME")) {
      statement.tables.push_back(table_name(clause));
      return "the source table was renamed or replaced";
    }
    if (clause.at("DROP PRIMARY")) return "the primary key was changed";
    if (!clause.at("DROP PARTITION") && clause.accept("DROP")) {
      if (clause.at(kIndexOrConstraint)) return {};
      clause.accept("COLUMN");
      clause.accept(kIfExists);
      return fmt::format("column {} was dropped", clause.next());
    }
    std::string action = to_upper(clause.next());
    if (clause.at("PARTITION|TABLESPACE")) action += ' ' + to_upper(clause.next());
    if (clause.skip_past("TABLE")) statement.tables.push_back(table_name(clause));
    return fmt::format("ALTER TABLE ... {} may have changed rows without logging them", action);
  }

  std::string judge_addition(SqlCursor clause, Statement& statement) const {
    clause.accept("COLUMN");
    clause.accept(kIfExists);
    clause.accept("(");
    while (!clause.empty()) {
      SqlCursor definition = clause.next_clause();
      const std::string name = definition.next();
      if (fills_existing_rows(definition))
        return fmt::format("column {} was added with a default, which the binlog omits for existing rows",
                           name);
      // The column may be filled and retyped before the catalog is read.
      statement.retyped.emplace_back(name, shape_of(definition, context_.dialect));
    }
    return {};
  }

  std::string judge_redefinition(SqlCursor clause, Statement& statement) const {
    const bool has_new_name = to_upper(clause.next()) == "CHANGE";
    clause.accept("COLUMN");
    clause.accept(kIfExists);
    const std::string name = clause.next();
    if (has_new_name && to_upper(clause.next()) != to_upper(name))
      return fmt::format("column {} was renamed", name);
    if (clause.at("YEAR")) return fmt::format("column {} became YEAR, which changes numbers below 100", name);
    if (clause.contains("AS (")) return fmt::format("the generated column {} was redefined", name);
    statement.retyped.emplace_back(name, shape_of(clause, context_.dialect));
    return std::string(strict() ? "" : kNotStrictReason);
  }

  bool strict() const { return (context_.sql_mode & SqlMode::kStrict) != 0; }

  SqlCursor sql_;
  const StatementContext& context_;
};

}  // namespace

Statement classify_statement(std::string_view sql, const StatementContext& context) {
  const std::vector<SqlToken> tokens = tokenize(sql, context.sql_mode);
  Statement statement = StatementClassifier(SqlCursor(tokens), context).classify();
  if (tokens.size() == kMaxSqlTokens && !statement.tables.empty()) {
    return {Statement::Kind::kBreaksAll,
            {},
            fmt::format("a DDL statement reached the limit of {} tokens", kMaxSqlTokens)};
  }
  return statement;
}

bool has_cascade(SqlCursor definition) {
  return definition.contains("ON DELETE CASCADE|ON UPDATE CASCADE|ON DELETE SET|ON UPDATE SET");
}

}  // namespace strom::ingest::mysql
