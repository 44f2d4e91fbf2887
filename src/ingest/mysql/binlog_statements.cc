// The decoder's work on statements: the bounds of transactions, DDL, and changes that were logged as SQL.
#include "base/display_text.h"
#include "ingest/mysql/binlog_decoder.h"

namespace strom::ingest::mysql {

Status BinlogDecoder::on_query(EventType type, ByteView body) {
  const QueryEvent query = STROM_TRY(QueryEvent::parse(type, body));
  const StatementContext context{query.database, query.sql_mode};
  Statement statement = classify_statement(query.sql, context);
  // A client's statement is in its character set, but one that the server generates for it is in UTF-8.
  if (query.collation != 0 && std::ranges::any_of(query.sql, [](unsigned char c) { return c >= 0x80; })) {
    Charset* charset = STROM_TRY(catalog_.charset(query.collation));
    const auto converted = STROM_TRY(charset->to_utf8(query.sql));
    if (converted && *converted != query.sql) {
      STROM_TRY(apply(classify_statement(*converted, context), query));
      statement.renames.clear();
      statement.table_renames.clear();
      if (!is_utf8(query.sql)) statement = {};
    }
  }
  STROM_TRY(apply(statement, query));
  if (group_ == Group::kStatement) end_group();
  return {};
}

Status BinlogDecoder::apply(const Statement& statement, const QueryEvent& query) {
  using enum Statement::Kind;
  for (const TableRename& rename : statement.table_renames) {
    SourceName from = STROM_TRY(catalog_.normalize(rename.from));
    SourceName to = STROM_TRY(catalog_.normalize(rename.to));
    table_renames_.push_back({std::move(from), std::move(to), rename.kind, rename.columns, boundary_});
  }
  switch (statement.kind) {
    case kHarmless:
      break;
    case kBegin:
    case kBeginXa:
      begin_group(statement.kind == kBegin ? Group::kTransaction : Group::kXa);
      break;
    case kEndXa:
      xid_ = statement.xid;
      break;
    case kCommitXa:
      for (const auto& [name, cascade] : pending_.finish(statement.xid, boundary_)) {
        doubt_at_commit(name, kXaReason);
        if (cascade) doubt_at_commit(name, kXaReason, Doubt::Kind::kCascade);
        if (committed_xids_.empty() || committed_xids_.back() != statement.xid)
          committed_xids_.push_back(statement.xid);
      }
      end_group();
      break;
    case kRollbackXa:
      pending_.finish(statement.xid, boundary_);
      [[fallthrough]];
    case kCommit:
      end_group();
      break;
    case kRollback:
      begin_group(Group::kNone);
      break;
    case kSavepoint:
      has_savepoint_ = true;
      break;
    case kRollbackToSavepoint:
      doubt_rolled_back(has_savepoint_);
      break;
    case kWrites:
      note_write({});
      return skips_ ? Status() : apply_write(statement, query);
    case kUnknown:
      doubt_all(kStatementFormatReason);
      [[fallthrough]];
    case kDefines:
    case kDropsDatabase:
      return skips_ ? Status() : apply_definition(statement);
  }
  return {};
}

Status BinlogDecoder::apply_definition(const Statement& statement) {
  std::vector<SourceName> names;
  for (const SourceName& written : statement.tables) {
    names.push_back(STROM_TRY(catalog_.normalize(written)));
    cached_maps_.erase(names.back());
  }
  catalog_.forget_dependencies(names);
  if (statement.drops_trigger_or_view && pending_.precedes_catalog(boundary_))
    doubt_all(kStatementFormatReason);
  if (statement.kind == Statement::Kind::kDropsDatabase) {
    // A database that is created again can have the old keys with other rows, so a person must decide.
    for (const SourceName& name : catalog_.known_tables(names.front().schema)) {
      emit({.kind = SourceEvent::Kind::kBreak,
            .table = std::make_shared<const SourceTable>(SourceTable{.name = name, .id = quote_table(name)}),
            .reason = "the source database was dropped"});
    }
  }
  std::vector<ColumnRename> renames = statement.renames;
  for (const auto& [written, doubt] : statement.doubts) {
    const SourceName name = STROM_TRY(catalog_.normalize(written));
    if (catalog_.selects(name)) emit_doubt(name, doubt, std::exchange(renames, {}));
    // The catalog no longer shows the foreign keys through which earlier changes may have cascaded.
    if (doubt.kind == Doubt::Kind::kSwapped && statement.drops_trigger_or_view)
      STROM_TRY(doubt_any_cascade(name, "a table that it refers to was renamed or dropped"));
  }
  if (statement.drops_foreign_key && catalog_.misses_cascades()) {
    constexpr std::string_view kReason = "a constraint was dropped, which may have cascaded earlier changes";
    if (catalog_.selects(names.front())) doubt_at_commit(names.front(), kReason, Doubt::Kind::kCascade);
    STROM_TRY(doubt_any_cascade(names.front(), kReason));
  }
  // Without the index, rows may have shared a key, and deleting one of them has deleted the key.
  if (statement.adds_unique_key && catalog_.uses_other_key(names.front()))
    emit_doubt(names.front(), {Doubt::Kind::kDefinition, "the key may have been recreated in the source"});
  if (statement.restated.empty() || !statement.doubts.empty() || !catalog_.selects(names.front())) return {};
  return check_restated(names.front(), statement.restated);
}

Status BinlogDecoder::check_restated(const SourceName& name, const std::vector<RestatedColumn>& columns) {
  const auto present = STROM_TRY(catalog_.columns(name));
  for (const RestatedColumn& restated : columns) {
    const auto matches = [&](const CatalogColumn& column) { return restated.matches(column); };
    if (catalog_.had_same_columns(name, boundary_) && std::ranges::any_of(present, matches)) continue;
    emit_doubt(name, {Doubt::Kind::kDefinition, fmt::format("column {} was redefined", restated.name)});
    break;
  }
  return {};
}

Status BinlogDecoder::apply_write(const Statement& statement, const QueryEvent& query) {
  bool in_scope = query.accessed_databases.empty();
  for (const std::string& database : query.accessed_databases)
    in_scope = in_scope || catalog_.covers(STROM_TRY(catalog_.normalize({.schema = database})).schema);
  if (!in_scope) return {};
  if (!statement.write || !STROM_TRY(is_confined(*statement.write))) {
    doubt_all(kStatementFormatReason);
    return {};
  }
  pending_.rely_on_catalog(catalog_.dependencies_read_at());
  for (const SourceName& written : statement.write->written) {
    const SourceName name = STROM_TRY(catalog_.normalize(written));
    auto targets = STROM_TRY(cascade_targets(catalog_, name, {.deletes = true, .updates_any_column = true}));
    targets.insert(name);
    for (const SourceName& target : targets) {
      if (catalog_.selects(target)) doubt_at_commit(target, kStatementFormatReason);
    }
  }
  return {};
}

// Through triggers, and the functions that views call, a statement can change tables that it does not name.
Result<bool> BinlogDecoder::is_confined(const LoggedWrite& write) {
  for (const auto* names : {&write.written, &write.read}) {
    for (const SourceName& written : *names) {
      const SourceName name = STROM_TRY(catalog_.normalize(written));
      const TableTraits traits = STROM_TRY(catalog_.traits(name));
      if (traits.may_be_view || (names == &write.written && traits.may_have_triggers)) return false;
    }
  }
  return true;
}

Status BinlogDecoder::doubt_any_cascade(const SourceName& parent, std::string_view reason) {
  if (!catalog_.misses_cascades()) return {};
  return doubt_descendants(parent, {.deletes = true, .updates_any_column = true}, reason);
}

}  // namespace strom::ingest::mysql
