#include "sql/write/drop_statements.h"

#include "admin/drop_notices.h"
#include "base/display_text.h"
#include "model/mirror.h"
#include "sql/query_errors.h"
#include "sql/write/lake_refill.h"

namespace strom::sql {

namespace {

// The longest protection that the coordinator grants. It applies in full only if this process dies.
constexpr Millis kReplacementProtection = std::chrono::hours(24);

// Runs `function(connection, arguments..., deadline)`. A request that was sent is not cancelled.
template <class F, class... Arguments>
auto ask_connection(const scan::Source& source, F function, const Arguments&... arguments) {
  return source.ask([&](client::Admin&, async::Deadline until) {
    return function(source.connection, arguments..., until);
  });
}

void print_notices(const scan::Source& source, const std::vector<std::string>& notices) {
  if (!source.warn) return;
  for (const std::string& notice : notices) source.warn(notice);
}

Status run_drop(const scan::Source& source, const ClusterStatement& statement, const DropStatement& drop) {
  const bool of_table = statement.head.verb == StatementHead::Verb::kDropTable;
  if (of_table && !statement.table) return {};
  const client::DropOptions options{
      statement.head.conditional ? client::IfMissing::kIgnore : client::IfMissing::kFail, drop.purge};
  const auto outcome = of_table ? ask_connection(source, client::drop_table, statement.path, options)
                                : ask_connection(source, client::drop_database, statement.path.database,
                                                 drop.cascade, options);
  if (!outcome.ok()) return write_failure(outcome.error());
  if (of_table || drop.cascade)
    print_notices(source, admin::drop_notices(*outcome, drop.purge, "UNDROP TABLE"));
  return {};
}

// As for other tables, case matters only if several names match.
Result<model::TablePath> dropped_spelling(const scan::Source& source, const model::TablePath& path) {
  const auto tables = ask_connection(source, client::list_dropped_tables, std::optional<std::string>());
  if (!tables.ok()) return write_failure(tables.error());
  std::vector<std::string> names;
  for (const client::DroppedTable& table : *tables) {
    if (names.empty() || names.back() != table.path.to_string()) names.push_back(table.path.to_string());
  }
  const std::optional<std::string> name = STROM_TRY(find_name(names, path.to_string()));
  for (const client::DroppedTable& table : *tables) {
    if (table.path.to_string() == name) return table.path;
  }
  return path;
}

Status run_undrop(const scan::Source& source, const model::TablePath& written,
                  const UndropStatement& undrop) {
  const model::TablePath path = STROM_TRY(dropped_spelling(source, written));
  const auto undropped = ask_connection(source, client::undrop_table, path,
                                        client::UndropOptions{undrop.id, undrop.accept_loss});
  if (!undropped.ok()) return write_failure(undropped.error());
  print_notices(source, admin::undrop_notices(*undropped));
  return {};
}

}  // namespace

Status drop_or_undrop(SqlCatalog& catalog, const ClusterStatement& statement) {
  if (const auto* undrop = std::get_if<UndropStatement>(&statement.body))
    return run_undrop(catalog.source(), statement.path, *undrop);
  return run_drop(catalog.source(), statement, std::get<DropStatement>(statement.body));
}

Result<TableReplacement> TableReplacement::begin(const WriteControl& control, const model::TableInfo& old,
                                                 const model::TableDescriptor& descriptor,
                                                 IfNotKept if_not_kept) {
  STROM_TRY(control.check_running());
  if (const auto mark = model::mirror_of(old.properties))
    return Error{kQueryInvalid, model::mirror_refusal(old.path, *mark)};
  TableReplacement replacement(control.source, old);
  const bool has_lake = old.options.lake_enabled || descriptor.properties.contains(model::kLakeEnabledKey);
  STROM_TRY(replacement.drop_old(if_not_kept, has_lake));
  const Status created = replacement.create_new(descriptor);
  if (!created.ok()) return replacement.roll_back(write_failure(created.error()));
  return replacement;
}

Status TableReplacement::drop_old(IfNotKept if_not_kept, bool has_lake) {
  client::DropOptions options{.id = old_id_, .protect = kReplacementProtection};
  auto dropped = ask_connection(*source_, client::drop_table, path_, options);
  kept_ = dropped.ok();
  if (kept_) return {};
  // Older servers would not move a lake table out of the way.
  const bool cannot_keep = dropped.code() == ErrorCode::kInvalidConfig ||
                           (dropped.code() == ErrorCode::kUnsupportedVersion && !has_lake);
  if (cannot_keep && if_not_kept == IfNotKept::kDelete) {
    options.protect.reset();
    dropped = ask_connection(*source_, client::drop_table, path_, options);
    if (dropped.ok()) return {};
  }
  Error failure = in_context(write_failure(dropped.error()), "cannot replace table {}", path_);
  if (dropped.code() == ErrorCode::kInvalidConfig || dropped.code() == ErrorCode::kUnsupportedVersion)
    return reword(failure, "{}; run DROP TABLE first", failure.message);
  // The drop may have taken place although its response was lost.
  (void)restore_old();
  return failure;
}

Status TableReplacement::create_new(const model::TableDescriptor& descriptor) {
  STROM_TRY(
      source_->ask(&client::Admin::create_table_with_defaults, path_, descriptor, client::IfExists::kFail));
  const model::TableInfo created = STROM_TRY(source_->ask(&client::Admin::table, path_));
  new_id_ = created.table_id;
  tiers_ = created.options.lake_enabled;
  return {};
}

// The new table is kept too, since other writers may have added rows to it.
Status TableReplacement::restore_old() const {
  if (new_id_) {
    const client::DropOptions options{.if_missing = client::IfMissing::kIgnore, .id = new_id_};
    STROM_TRY(ask_connection(*source_, client::drop_table, path_, options));
  }
  STROM_TRY(ask_connection(*source_, client::undrop_table, path_, client::UndropOptions{old_id_}));
  return {};
}

void TableReplacement::commit(const WriteControl& control) const {
  if (tiers_) tier_new_rows(control, path_);
  if (!kept_) return;
  (void)ask_connection(*source_, client::protect_dropped_table, path_, old_id_, Millis(0));
  const auto tables = ask_connection(*source_, client::list_dropped_tables, std::optional(path_.database));
  if (!tables.ok()) return;
  const auto old = std::ranges::find(*tables, old_id_, &client::DroppedTable::id);
  const client::DroppedTable entry = old != tables->end() ? *old : client::DroppedTable{path_, old_id_, {}};
  const std::string undo = fmt::format(R"(`DROP TABLE "{0}"."{1}"; UNDROP TABLE "{0}"."{1}" ID {2}`)",
                                       path_.database, path_.table, old_id_);
  print_notices(*source_, admin::drop_notices({.tables = {entry}}, false, undo));
}

Error TableReplacement::roll_back(const Error& failure) const {
  if (!kept_) return in_context(failure, "the old table {} was dropped", path_);
  const Status restored = restore_old();
  if (restored.ok()) return in_context(failure, "table {} was not replaced, and has its old rows", path_);
  return in_context(failure,
                    "the old table {0} was dropped, and its undrop failed ({1}); drop any new table of that "
                    "name and run `strom table undrop {0} --id {2}`",
                    path_, restored.error().message, old_id_);
}

}  // namespace strom::sql
