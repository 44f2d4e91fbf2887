// Statement: what a statement in the binlog means for a pipeline. No definition is derived from SQL; the only
// question is whose rows it may have changed. Whatever is not known to be harmless stops tables. Pure.
#pragma once

#include "ingest/mysql/type_shape.h"

namespace strom::ingest::mysql {

struct StatementContext {
  std::string database;  // the session's default
  uint64_t sql_mode = 0;
  Dialect dialect = {};
};

struct Statement {
  enum class Kind : uint8_t {
    kHarmless,
    kBegin,
    kBeginXa,
    kCommit,
    kRollback,
    kSavepoint,
    kRollbackToSavepoint,
    kAltersTable,  // the only one of `tables`; its rows are unchanged unless `retyped` changed them
    kBreaksTables,
    kBreaksDatabase,  // that of the only one of `tables`
    kBreaksAll,
  };
  Kind kind = Kind::kHarmless;
  std::vector<SourceName> tables = {};
  std::string reason = {};                                      // never quotes values, which may be secret
  std::vector<std::pair<std::string, TypeShape>> retyped = {};  // by column name
};

inline constexpr std::string_view kStatementFormatReason =
    "a change was logged as a statement, which may have changed any table; set binlog_format=ROW in every "
    "session";

Statement classify_statement(std::string_view sql, const StatementContext& context);

// Returns whether a definition has a foreign key that changes rows. The binlog omits such changes.
bool has_cascade(SqlCursor definition);

}  // namespace strom::ingest::mysql
