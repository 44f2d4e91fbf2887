// Statement: what a statement in the binlog means for a pipeline. No definition is derived from SQL; the only
// question is whose rows it may have changed. Whatever is not known to be harmless raises a doubt. Pure.
#pragma once

#include "ingest/mysql/catalog.h"
#include "ingest/mysql/logged_write.h"

namespace strom::ingest::mysql {

struct StatementContext {
  std::string database;  // the session's default
  uint64_t sql_mode = 0;
};

// A MODIFY with only a type, a default and a comment. It is harmless if the column was already so.
struct RestatedColumn {
  std::string name;
  std::string type;
  bool nullable = true;

  bool matches(const CatalogColumn& column) const;
};

// A step by which rows or columns get a name, or lose theirs.
struct TableRename {
  enum class Kind : uint8_t {
    kTable,
    kPartition,  // Rows of `from` move to `to`.
    kDrop,       // `from` is a database if its table's name is empty.
    kColumns,
    kEmptied,
    kEnsured,  // It was created unless it existed.
    kWritten,  // Any table may have been written if the name is empty.
  };
  SourceName from;
  SourceName to = {};
  Kind kind = Kind::kTable;
  std::vector<ColumnRename> columns = {};
  LogPosition position = 0;  // The decoder sets it to the boundary before the statement.
};

struct Statement {
  enum class Kind : uint8_t {
    kHarmless,
    kBegin,
    kBeginXa,
    kEndXa,
    kCommitXa,
    kRollbackXa,
    kCommit,
    kRollback,
    kSavepoint,
    kRollbackToSavepoint,
    kDefines,        // DDL, which may name no table
    kDropsDatabase,  // that of the only one of `tables`
    kWrites,         // a change of rows that was logged as SQL
    kUnknown,        // It may have changed any table, besides its `doubts`.
  };
  Kind kind = Kind::kHarmless;
  std::vector<SourceName> tables = {};
  std::vector<std::pair<SourceName, Doubt>> doubts = {};
  std::vector<ColumnRename> renames = {};
  std::vector<TableRename> table_renames = {};
  std::vector<RestatedColumn> restated = {};  // of the first of `tables`
  bool adds_unique_key = false;               // likewise
  // After these, the catalog no longer shows how earlier changes have spread.
  bool drops_foreign_key = false;
  bool drops_trigger_or_view = false;
  std::optional<LoggedWrite> write = {};  // kWrites, if it is understood
  std::string xid = {};
};

inline constexpr std::string_view kStatementFormatReason =
    "a change was logged as a statement; set binlog_format=ROW in every session";

Statement classify_statement(std::string_view sql, const StatementContext& context);

}  // namespace strom::ingest::mysql
