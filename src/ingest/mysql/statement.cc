#include "ingest/mysql/statement.h"

#include "base/strings.h"

namespace strom::ingest::mysql {
namespace {

constexpr std::string_view kIfExists = "IF EXISTS|IF NOT EXISTS";
constexpr std::string_view kIndexOrConstraint =
    "INDEX|KEY|UNIQUE|FULLTEXT|SPATIAL|VECTOR INDEX|FOREIGN|CHECK|CONSTRAINT";
constexpr std::string_view kHarmlessClauses =
    "ALGORITHM|LOCK|FORCE|ENABLE KEYS|DISABLE KEYS|RENAME INDEX|RENAME KEY|WITH VALIDATION|"
    "WITHOUT VALIDATION";
// Several of these can follow each other without commas.
constexpr std::string_view kTableOptions =
    "AUTO_INCREMENT|AVG_ROW_LENGTH|CHECKSUM|COMMENT|COMPRESSION|ENCRYPTED|ENCRYPTION|ENGINE|KEY_BLOCK_SIZE|"
    "MAX_ROWS|MIN_ROWS|PACK_KEYS|PAGE_COMPRESSED|ROW_FORMAT|STATS_AUTO_RECALC|STATS_PERSISTENT|"
    "STATS_SAMPLE_PAGES|TABLESPACE";
// These end the statement, and may contain commas.
constexpr std::string_view kHarmlessLastClauses =
    "ORDER BY|PARTITION BY|REMOVE PARTITIONING|ADD PARTITION|COALESCE PARTITION|REBUILD PARTITION|"
    "OPTIMIZE PARTITION|ANALYZE PARTITION|CHECK PARTITION";
constexpr std::string_view kRenamedReason = "the source table was renamed or replaced";
constexpr std::string_view kPartitionReason = "a partition of the source table was removed or truncated";

bool fills_existing_rows(SqlCursor definition) {
  if (definition.at("SERIAL") || definition.contains("NOT NULL|AS (|AUTO_INCREMENT|PRIMARY")) return true;
  // Without explicit_defaults_for_timestamp, this type has an implicit default.
  if (definition.at("TIMESTAMP") && !definition.contains("NULL")) return true;
  while (definition.skip_past("DEFAULT")) {
    if (!definition.at("NULL")) return true;
  }
  return false;
}

// Consumes a type, and returns it in one of its spellings.
std::string read_type(SqlCursor& sql) {
  const bool integer = sql.at("TINYINT|SMALLINT|MEDIUMINT|INT|INTEGER|BIGINT|BOOL|BOOLEAN");
  std::string type = sql.accept("INTEGER")        ? "INT"
                     : sql.accept("BOOL|BOOLEAN") ? "TINYINT"
                     : sql.accept("NUMERIC")      ? "DECIMAL"
                                                  : to_upper(sql.next());
  std::string arguments;
  if (sql.at("(")) {
    while (!sql.empty() && !sql.accept(")")) arguments += sql.next();
  }
  if (!integer) type += arguments;
  return sql.accept("UNSIGNED") ? type + " UNSIGNED" : type;
}

std::optional<RestatedColumn> parse_restated(std::string name, SqlCursor definition) {
  if (definition.at("ENUM|SET|TIMESTAMP")) return std::nullopt;
  RestatedColumn column{std::move(name), read_type(definition)};
  while (!definition.empty()) {
    if (definition.accept("NOT NULL")) {
      column.nullable = false;
    } else if (definition.accept("DEFAULT -|DEFAULT|COMMENT|.")) {
      definition.next();
    } else if (!definition.accept("NULL")) {
      return std::nullopt;
    }
  }
  return column;
}

class StatementClassifier {
 public:
  using enum Statement::Kind;
  using enum Doubt::Kind;

  StatementClassifier(SqlCursor sql, const StatementContext& context) : sql_(sql), context_(context) {}

  Statement classify() && {
    while (sql_.accept("SET STATEMENT")) sql_.skip_past("FOR");
    statement_.kind = read_kind();
    return std::move(statement_);
  }

 private:
  Statement::Kind read_kind() {
    if (sql_.accept("BEGIN")) return kBegin;
    if (sql_.accept("COMMIT")) return kCommit;
    if (sql_.accept("XA START")) return kBeginXa;
    if (sql_.accept("XA END")) return with_xid(kEndXa);
    if (sql_.accept("XA COMMIT")) return with_xid(kCommitXa);
    if (sql_.accept("XA ROLLBACK")) return with_xid(kRollbackXa);
    if (sql_.accept("SAVEPOINT")) return kSavepoint;
    if (sql_.accept("ROLLBACK")) return sql_.empty() ? kRollback : kRollbackToSavepoint;
    if (sql_.accept("TRUNCATE TABLE|TRUNCATE")) {
      doubt_listed(kTruncated, "the source table was truncated");
      note(TableRename::Kind::kEmptied, statement_.tables.front());
      return kDefines;
    }
    if (sql_.accept("DROP TABLE|DROP TABLES")) {
      doubt_listed(kSwapped, "the source table was dropped");
      for (const SourceName& name : statement_.tables) note(TableRename::Kind::kDrop, name);
      return kDefines;
    }
    if (sql_.accept("RENAME TABLE|RENAME TABLES")) return rename_tables();
    if (sql_.accept("REPAIR TABLE|REPAIR TABLES"))
      return doubt_listed(kDefinition, "the source table was repaired");
    if (sql_.accept("DROP DATABASE|DROP SCHEMA|CREATE OR REPLACE DATABASE|CREATE OR REPLACE SCHEMA")) {
      sql_.accept(kIfExists);
      statement_.tables.push_back({.schema = sql_.next()});
      note(TableRename::Kind::kDrop, statement_.tables.back());
      statement_.drops_trigger_or_view = true;
      return kDropsDatabase;
    }
    if (sql_.at("CREATE TABLE|CREATE TEMPORARY|CREATE OR REPLACE TABLE|CREATE OR REPLACE TEMPORARY"))
      return create_table();
    if (sql_.accept("ALTER")) return alter();
    if (sql_.accept("CREATE UNIQUE|CREATE OR REPLACE UNIQUE")) {
      sql_.skip_past("ON");
      add_table(sql_);
      statement_.adds_unique_key = true;
      return kDefines;
    }
    statement_.drops_trigger_or_view = sql_.at("DROP TRIGGER|DROP VIEW");
    if (sql_.empty() ||
        sql_.at("DROP TEMPORARY|RENAME USER|SET PASSWORD|SET DEFAULT ROLE|FLUSH|ANALYZE TABLE|"
                "ANALYZE TABLES|OPTIMIZE|REPAIR VIEW|INSTALL|UNINSTALL|RELEASE|XA")) {
      return kHarmless;
    }
    if (sql_.at("CREATE|DROP|GRANT|REVOKE")) return kDefines;
    if (!sql_.at("INSERT|REPLACE|UPDATE|DELETE")) return kUnknown;
    statement_.write = parse_logged_write(sql_, context_.database);
    return writes_only_system_table() ? kHarmless : kWrites;
  }

  // The server logs an XID as X'GTRID',X'BQUAL',FORMAT.
  Statement::Kind with_xid(Statement::Kind kind) {
    while (!sql_.empty()) {
      if (!sql_.accept("X")) statement_.xid += to_lower(sql_.next());
    }
    return kind;
  }

  // Hosted services log their heartbeats like this. System tables cannot have triggers.
  bool writes_only_system_table() {
    return sql_.accept("INSERT INTO|REPLACE INTO|UPDATE|DELETE FROM") &&
           read_table_name(sql_, context_.database).schema == "mysql" &&
           (sql_.empty() || sql_.at("(|VALUES|SET|WHERE"));
  }

  SourceName add_table(SqlCursor& sql) {
    return statement_.tables.emplace_back(read_table_name(sql, context_.database));
  }

  void doubt(const SourceName& name, Doubt::Kind kind, std::string_view reason) {
    if (doubted_.emplace(name, kind).second)
      statement_.doubts.emplace_back(name, Doubt{kind, std::string(reason)});
    if (kind == kSwapped) statement_.drops_trigger_or_view = true;
  }

  void doubt_altered(std::string_view reason, Doubt::Kind kind = kDefinition) {
    doubt(statement_.tables.front(), kind, reason);
  }

  Statement::Kind doubt_listed(Doubt::Kind kind, std::string_view reason) {
    do {
      doubt(add_table(sql_), kind, reason);
    } while (sql_.skip_past(",|TO"));
    return kDefines;
  }

  void note(TableRename::Kind kind, const SourceName& name) {
    statement_.table_renames.push_back({name, {}, kind});
  }
  void note_partition(const SourceName& from, const SourceName& to) {
    statement_.table_renames.push_back({from, to, TableRename::Kind::kPartition});
  }

  Statement::Kind rename_tables() {
    doubt_listed(kSwapped, kRenamedReason);
    for (size_t i = 1; i < statement_.tables.size(); i += 2)
      statement_.table_renames.push_back({statement_.tables[i - 1], statement_.tables[i]});
    return kDefines;
  }

  Statement::Kind create_table() {
    const bool replaces = sql_.at("CREATE OR REPLACE");
    if (sql_.accept("CREATE TABLE|CREATE OR REPLACE TABLE")) {
      // MySQL logs IF NOT EXISTS even if the table exists.
      const bool conditional = sql_.at(kIfExists);
      add_table(sql_);
      if (!conditional) doubt_altered("the source table was replaced", kSwapped);
      note(conditional ? TableRename::Kind::kEnsured : TableRename::Kind::kEmptied,
           statement_.tables.front());
      statement_.drops_trigger_or_view = replaces;
    }
    // The row format logs CREATE TABLE ... SELECT without its query, which could call a function that writes.
    return sql_.contains("SELECT") ? kUnknown : kDefines;
  }

  Statement::Kind alter() {
    sql_.accept("ONLINE");
    const bool ignores_errors = sql_.accept("IGNORE");
    sql_.accept("ONLINE");
    if (!sql_.accept("TABLE")) return kHarmless;
    add_table(sql_);
    if (ignores_errors) doubt_altered("ALTER IGNORE TABLE may have deleted or changed rows");
    if (sql_.accept("WAIT")) sql_.next();
    sql_.accept("NOWAIT");
    statement_.adds_unique_key = sql_.contains("UNIQUE");
    while (!sql_.empty() && !judge_last_clause()) judge_clause(sql_.next_clause());
    if (!statement_.renames.empty()) {
      statement_.table_renames.insert(
          statement_.table_renames.begin(),
          {statement_.tables.front(), {}, TableRename::Kind::kColumns, statement_.renames});
    }
    for (const std::string& name : added_columns_) {
      if (altered_columns_.contains(to_lower(name)))
        doubt_altered(fmt::format("column {} was added with a default", name));
    }
    return kDefines;
  }

  // Returns false if the next clause is not one of those that end a statement.
  bool judge_last_clause() {
    // Reorganizing LIST partitions deletes the rows whose values are no longer listed.
    if (sql_.at("DROP PARTITION|TRUNCATE PARTITION|CONVERT PARTITION") ||
        (sql_.at("REORGANIZE PARTITION") && sql_.contains("VALUES IN"))) {
      doubt_altered(kPartitionReason, kTruncated);
      if (sql_.skip_past("TABLE")) {
        doubt(add_table(sql_), kSwapped, kRenamedReason);
        note_partition(statement_.tables.front(), statement_.tables.back());
      }
    } else if (sql_.accept("EXCHANGE PARTITION")) {
      sql_.skip_past("TABLE");
      add_table(sql_);
      note_partition(statement_.tables.back(), statement_.tables.front());
      note_partition(statement_.tables.front(), statement_.tables.back());
      for (const SourceName& name : statement_.tables) {
        for (const Doubt::Kind kind : {kTruncated, kDefinition})
          doubt(name, kind, "a partition was exchanged");
      }
    } else if (sql_.accept("CONVERT TABLE")) {
      doubt_altered("a table became a partition of the source table", kNewPartition);
      doubt(add_table(sql_), kSwapped, kRenamedReason);
      note_partition(statement_.tables.back(), statement_.tables.front());
      note(TableRename::Kind::kDrop, statement_.tables.back());
    } else {
      return sql_.at(kHarmlessLastClauses) || sql_.at("REORGANIZE PARTITION");
    }
    return true;
  }

  void judge_clause(SqlCursor clause) {
    if (clause.contains("SYSTEM VERSIONING"))
      return doubt_altered("the system versioning of the source table was changed");
    if (clause.at(kHarmlessClauses)) return;
    if (clause.accept("ALTER")) {
      altered_columns_.insert(to_lower(column_name(clause)));
    } else if (clause.at(kTableOptions)) {
      // A later MODIFY converts its column to the default character set without naming it.
      if (clause.contains("CHARSET|CHARACTER SET|CHAR SET|COLLATE"))
        doubt_altered("the character set of the source table was changed");
      if (clause.skip_past("ENGINE =|ENGINE") && to_upper(clause.next()) != "INNODB")
        doubt_altered("the storage engine of the source table was changed");
    } else if (clause.at("ADD|DROP") && clause.contains("PRIMARY")) {
      doubt_altered("the primary key was redefined");
    } else if (clause.accept("ADD")) {
      if (!clause.at(kIndexOrConstraint)) judge_addition(clause);
    } else if (clause.at("MODIFY|CHANGE|RENAME COLUMN")) {
      judge_redefinition(clause);
    } else if (clause.accept("RENAME TO|RENAME AS|RENAME =|RENAME")) {
      doubt_altered(kRenamedReason, kSwapped);
      doubt(add_table(clause), kSwapped, kRenamedReason);
      statement_.table_renames.push_back({statement_.tables.front(), statement_.tables.back()});
    } else if (clause.accept("DROP")) {
      if (clause.at("FOREIGN|CONSTRAINT")) statement_.drops_foreign_key = true;
      if (!clause.at(kIndexOrConstraint))
        doubt_altered(fmt::format("column {} was dropped", column_name(clause)));
    } else {
      if (clause.at("IMPORT")) note(TableRename::Kind::kWritten, statement_.tables.front());
      doubt_altered(fmt::format("ALTER TABLE ... {} may have changed rows without logging them",
                                to_upper(clause.next())));
    }
  }

  static std::string column_name(SqlCursor& clause) {
    clause.accept("COLUMN");
    clause.accept(kIfExists);
    std::string name = clause.next();
    while (clause.accept(".")) name = clause.next();
    return name;
  }

  void judge_addition(SqlCursor clause) {
    clause.accept("COLUMN");
    clause.accept(kIfExists);
    clause.accept("(");
    while (!clause.empty()) {
      SqlCursor definition = clause.next_clause();
      const std::string& name = added_columns_.emplace_back(column_name(definition));
      if (fills_existing_rows(definition))
        doubt_altered(fmt::format("column {} was added with a default", name));
    }
  }

  void judge_redefinition(SqlCursor clause) {
    const bool has_new_name = to_upper(clause.next()) != "MODIFY";
    const std::string name = column_name(clause);
    clause.accept("TO");
    if (const std::string new_name = has_new_name ? column_name(clause) : name; new_name != name) {
      statement_.renames.push_back({name, new_name});
      return doubt_altered(fmt::format("column {} was renamed", name));
    }
    auto restated = parse_restated(name, clause);
    if (!restated) return doubt_altered(fmt::format("column {} was redefined", name));
    statement_.restated.push_back(*std::move(restated));
  }

  SqlCursor sql_;
  const StatementContext& context_;
  Statement statement_;
  std::set<std::pair<SourceName, Doubt::Kind>> doubted_;
  // SET DEFAULT fills a column that the same statement adds.
  std::vector<std::string> added_columns_;
  std::set<std::string> altered_columns_;  // in lower case
};

}  // namespace

bool RestatedColumn::matches(const CatalogColumn& column) const {
  const auto tokens = tokenize(column.declared_type);
  SqlCursor declared(tokens);
  return column.name == name && read_type(declared) == type && column.nullable == nullable;
}

Statement classify_statement(std::string_view sql, const StatementContext& context) {
  const std::vector<SqlToken> tokens = tokenize(sql, context.sql_mode);
  Statement statement = StatementClassifier(SqlCursor(tokens), context).classify();
  if (tokens.size() == kMaxSqlTokens) statement.kind = Statement::Kind::kUnknown;
  return statement;
}

}  // namespace strom::ingest::mysql
