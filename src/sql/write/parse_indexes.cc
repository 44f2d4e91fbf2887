// The parser of CREATE INDEX and DROP INDEX.
#include "sql/query_errors.h"
#include "sql/write/statement_parts.h"

namespace strom::sql {

namespace {

Error expression_in_index() {
  return make_error(
      kQueryInvalid,
      "an index can have only plain columns, without expressions or collations; store the value "
      "in a column of its own");
}

// An ordered index is read in both directions, so an order changes nothing.
Result<std::string> parse_index_column(text::SqlCursor& in) {
  if (!in.peek().is_name()) return in.next_is(")") ? in.unexpected("a column") : expression_in_index();
  std::string name = STROM_TRY(in.name());
  if (!in.take("ASC")) in.take("DESC");
  if (!in.take("NULLS FIRST")) in.take("NULLS LAST");
  if (!in.next_is_any({",", ")"})) return expression_in_index();
  return name;
}

}  // namespace

std::optional<StatementHead::Verb> take_index_name(text::SqlCursor& in, StatementHead& head, bool creates) {
  head.index.concurrently = in.take("CONCURRENTLY");
  head.index.conditional = in.take(creates ? "IF NOT EXISTS" : "IF EXISTS");
  if (!creates || !in.next_is("ON")) {
    auto name = in.dotted_name();
    if (!name.ok()) return std::nullopt;
    head.index.name = *std::move(name);
  }
  head.index.names_table = in.take("ON");
  if (creates && !head.index.names_table) return std::nullopt;
  return creates ? StatementHead::Verb::kCreateIndex : StatementHead::Verb::kDropIndex;
}

Result<CreateIndexStatement> parse_create_index(const StatementHead& head, text::SqlCursor& in) {
  if (head.replace)
    return make_error(kQueryInvalid, "OR REPLACE is not supported for an index; drop it first");
  if (head.index.name.size() > 1)
    return make_error(kQueryInvalid, "an index belongs to its table; write its name without a database");
  CreateIndexStatement create;
  if (in.take("USING")) {
    create.ordered = in.take("ORDERED");
    if (!create.ordered && !in.take("BTREE") && !in.take("ART") && !in.take("HASH"))
      return make_error(kQueryInvalid,
                        "an index has no such method; write USING ordered, or leave out USING");
  }
  STROM_TRY(in.expect("("));
  do {
    if (create.columns.size() == kMaxStatementColumns) return in.unexpected("fewer columns");
    create.columns.push_back(STROM_TRY(parse_index_column(in)));
  } while (in.take(","));
  STROM_TRY(in.expect(")"));
  if (in.next_is("WHERE"))
    return make_error(kQueryInvalid, "partial indexes are not supported; leave out WHERE");
  if (in.next_is("INCLUDE"))
    return make_error(kQueryInvalid,
                      "INCLUDE is not supported, since a lookup reads the whole row; leave it out");
  return create;
}

}  // namespace strom::sql
