#include "sql/write/write_statement.h"

#include "base/parse_integer.h"
#include "sql/query_errors.h"
#include "sql/write/statement_parts.h"

namespace strom::sql {

namespace {

using Verb = StatementHead::Verb;

// Skips EXPLAIN or PREPARE with their options, and returns whether there was one.
bool skip_wrapper(text::SqlCursor& in) {
  if (in.take("EXPLAIN")) {
    while (in.next_is_any({"ANALYZE", "ANALYSE", "VERBOSE", "("})) in.skip();
    return true;
  }
  if (!in.take("PREPARE")) return false;
  in.take_until({"AS"});
  in.take("AS");
  return true;
}

std::string_view take_with_clause(text::SqlCursor& in) {
  const size_t begin = in.position();
  if (!in.take("WITH")) return {};
  do {
    in.take_until({"("});
    in.skip();
  } while (in.next_is_any({",", "AS", "USING"}));
  return in.text_since(begin);
}

std::optional<Verb> take_row_verb(text::SqlCursor& in, StatementHead& head) {
  if (in.take("UPDATE")) return Verb::kUpdate;
  if (in.take("DELETE FROM")) return Verb::kDelete;
  head.replace = in.take("INSERT OR REPLACE INTO");
  head.overwrite = !head.replace && in.take("INSERT OVERWRITE");
  if (head.overwrite && !in.take("INTO")) in.take("TABLE");
  if (head.replace || head.overwrite || in.take("INSERT INTO")) return Verb::kInsert;
  if (in.take("INSERT OR IGNORE INTO")) {
    head.refusal = "INSERT OR IGNORE is not supported; leave out the existing keys with an ANTI JOIN";
  } else if (in.take("MERGE INTO")) {
    head.refusal = "MERGE is not supported; use INSERT, which upserts, UPDATE … FROM and DELETE … USING";
  } else {
    return std::nullopt;
  }
  return Verb::kUnsupported;
}

std::optional<Verb> take_create_verb(text::SqlCursor& in, StatementHead& head) {
  head.replace = in.take("OR REPLACE");
  in.take("PERSISTENT");
  if (in.take("TABLE")) return Verb::kCreateTable;
  if (in.take("VIEW")) return Verb::kCreateView;
  head.schema = in.take("SCHEMA");
  if (head.schema || in.take("DATABASE")) return Verb::kCreateDatabase;
  if (in.next_is("UNIQUE INDEX"))
    head.refusal = "UNIQUE indexes are not supported; only the primary key is unique, so leave out UNIQUE";
  if (in.take("INDEX") || in.take("UNIQUE INDEX")) return take_index_name(in, head, true);
  if (!in.next_is("TRIGGER")) return std::nullopt;
  head.refusal = "triggers are not supported";
  in.take_until({"ON"});
  in.take("ON");
  return Verb::kUnsupported;
}

std::optional<Verb> take_verb(text::SqlCursor& in, StatementHead& head) {
  if (const auto verb = take_row_verb(in, head); verb || !head.with.empty()) return verb;
  if (in.take("CREATE")) return take_create_verb(in, head);
  if (in.take("TRUNCATE TABLE") || in.take("TRUNCATE")) return Verb::kTruncate;
  if (!in.next_is("COPY FROM") && in.take("COPY")) return Verb::kCopy;
  if (in.take("ALTER TABLE")) return Verb::kAlterTable;
  if (in.take("COMMENT ON COLUMN")) return Verb::kCommentOnColumn;
  if (in.take("DROP TABLE")) return Verb::kDropTable;
  if (in.take("DROP INDEX")) return take_index_name(in, head, false);
  if (in.take("UNDROP TABLE")) return Verb::kUndropTable;
  if (in.take("SHOW CREATE TABLE")) return Verb::kShowCreateTable;
  head.schema = in.take("DROP SCHEMA");
  if (head.schema || in.take("DROP DATABASE")) return Verb::kDropDatabase;
  if (in.take("BEGIN") || in.take("START")) return Verb::kBegin;
  if (!in.take("COMMENT ON TABLE")) return std::nullopt;
  head.refusal = "a table's comment cannot be changed; give it in CREATE TABLE";
  return Verb::kUnsupported;
}

bool copies_from_file(text::SqlCursor& in) {
  const size_t begin = in.position();
  if (in.next_is("(")) in.skip();
  const bool from = in.next_is("FROM");
  in.go_to(begin);
  return from;
}

Result<AlterTableStatement> parse_column_comment(const StatementHead& head, text::SqlCursor& in) {
  STROM_TRY(in.expect("IS"));
  std::string comment;
  if (!in.take("NULL")) comment = STROM_TRY(in.string());
  AlterTableStatement alter;
  alter.columns.modify.push_back({.name = head.column, .comment = std::move(comment)});
  return alter;
}

Result<CreateDatabaseStatement> parse_create_database(const StatementHead& head, text::SqlCursor& in) {
  if (head.replace) return make_error(kQueryInvalid, "OR REPLACE is not supported for a database");
  CreateDatabaseStatement create;
  if (in.take("COMMENT")) create.comment = STROM_TRY(in.string());
  if (in.take("WITH")) create.options = STROM_TRY(parse_option_list(in));
  return create;
}

DropStatement parse_drop(text::SqlCursor& in) {
  return {.cascade = !in.take("RESTRICT") && in.take("CASCADE")};
}

Result<DropStatement> parse_drop_with_purge(const StatementHead& head, text::SqlCursor& in) {
  DropStatement drop = parse_drop(in);
  drop.purge = in.take("PURGE");
  if (drop.purge && !drop.cascade && head.verb == Verb::kDropDatabase)
    return make_error(kQueryInvalid, "PURGE applies to the tables of the database; write CASCADE PURGE");
  return drop;
}

Result<UndropStatement> parse_undrop(text::SqlCursor& in) {
  UndropStatement undrop;
  if (in.take("ID")) {
    const auto id = parse_integer<int64_t>(in.peek().text, 0);
    if (!id) return in.unexpected("the ID of a dropped table");
    in.skip();
    undrop.id = model::TableId(*id);
  }
  undrop.accept_loss = in.take("ACCEPT LOSS");
  return undrop;
}

Result<StatementBody> parse_clauses(const StatementHead& head, text::SqlCursor& in) {
  switch (head.verb) {
    case Verb::kInsert:
      return StatementBody(STROM_TRY(parse_insert(in)));
    case Verb::kUpdate:
      return StatementBody(STROM_TRY(parse_update(in)));
    case Verb::kDelete:
      return StatementBody(STROM_TRY(parse_delete(in)));
    case Verb::kTruncate:
      parse_drop(in);  // No object depends on a table, so CASCADE and RESTRICT mean the same.
      return StatementBody(ChangeStatement());
    case Verb::kCopy:
      return StatementBody(STROM_TRY(parse_copy(in)));
    case Verb::kCreateTable:
      return StatementBody(STROM_TRY(parse_create_table(in)));
    case Verb::kAlterTable:
      return StatementBody(STROM_TRY(parse_alter_table(in)));
    case Verb::kCommentOnColumn:
      return StatementBody(STROM_TRY(parse_column_comment(head, in)));
    case Verb::kCreateDatabase:
      return StatementBody(STROM_TRY(parse_create_database(head, in)));
    case Verb::kDropTable:
    case Verb::kDropDatabase:
      return StatementBody(STROM_TRY(parse_drop_with_purge(head, in)));
    case Verb::kCreateIndex:
      return StatementBody(STROM_TRY(parse_create_index(head, in)));
    case Verb::kDropIndex:
      return StatementBody(parse_drop(in));
    case Verb::kUndropTable:
      return StatementBody(STROM_TRY(parse_undrop(in)));
    case Verb::kShowCreateTable:
      return StatementBody(std::monostate());
    default:
      return make_error(kQueryInvalid, "the statement is not supported for Strom's tables");
  }
}

}  // namespace

std::optional<StatementHead> parse_head(text::SqlCursor& in) {
  StatementHead head;
  if (skip_wrapper(in)) head.refusal = "EXPLAIN and PREPARE are not supported for writes";
  head.with = take_with_clause(in);
  const std::optional<Verb> verb = take_verb(in, head);
  if (!verb) return std::nullopt;
  head.verb = *verb;
  if (*verb == Verb::kBegin || (*verb == Verb::kDropIndex && !head.index.names_table)) return head;
  if (*verb == Verb::kCreateTable || *verb == Verb::kCreateView || *verb == Verb::kCreateDatabase)
    head.conditional = in.take("IF NOT EXISTS");
  if (*verb == Verb::kAlterTable || *verb == Verb::kDropTable || *verb == Verb::kDropDatabase)
    head.conditional = in.take("IF EXISTS");
  auto name = in.dotted_name();
  if (!name.ok() || (*verb == Verb::kCopy && !copies_from_file(in))) return std::nullopt;
  head.name = *std::move(name);
  if (*verb != Verb::kCommentOnColumn) return head;
  if (head.name.size() < 2) return std::nullopt;
  head.column = std::move(head.name.back());
  head.name.pop_back();
  return head;
}

Result<StatementBody> parse_body(const StatementHead& head, text::SqlCursor& in) {
  if (!head.refusal.empty()) return make_error(kQueryInvalid, "{}", head.refusal);
  StatementBody body = STROM_TRY(parse_clauses(head, in));
  if (in.next_is("RETURNING"))
    return make_error(kQueryInvalid, "RETURNING is not supported; query the table after the statement");
  if (in.next_is("ON CONFLICT")) {
    return make_error(kQueryInvalid,
                      "ON CONFLICT is not supported; INSERT always upserts into a primary-key table");
  }
  STROM_TRY(in.expect_end());
  return body;
}

}  // namespace strom::sql
