#include "sql/write/table_replacement.h"

#include "admin/drop_notices.h"
#include "model/mirror.h"
#include "sql/query_errors.h"
#include "sql/write/drop_statements.h"
#include "sql/write/lake_refill.h"

namespace strom::sql {

namespace {

// The longest protection that the coordinator grants. It applies in full only if this process dies.
constexpr Millis kReplacementProtection = std::chrono::hours(24);

}  // namespace

TableReplacement::TableReplacement(const WriteControl& control, model::TableInfo old,
                                   const model::TableDescriptor& descriptor)
    : control_(control),
      source_(control.source),
      old_(std::move(old)),
      has_lake_(old_.options.lake_enabled || descriptor.properties.contains(model::kLakeEnabledKey)),
      switch_(control_, old_, descriptor) {}

Result<std::unique_ptr<TableReplacement>> TableReplacement::begin(const WriteControl& control,
                                                                  const model::TableInfo& old,
                                                                  const model::TableDescriptor& descriptor,
                                                                  IfNotKept if_not_kept) {
  STROM_TRY(control.check_running());
  if (const auto mark = model::mirror_of(old.properties))
    return Error{kQueryInvalid, model::mirror_refusal(old.path, *mark)};
  auto replacement = std::make_unique<TableReplacement>(control, old, descriptor);
  const Result<bool> has_begun = replacement->switch_.begin();
  if (!has_begun.ok())
    return in_context(has_begun.error(), "table {} was not replaced, and has its old rows", old.path);
  replacement->is_protected_ = *has_begun;
  if (*has_begun) return replacement;
  replacement->switch_.warn_of_obstacle(", so readers may see the new table before it is complete");
  STROM_TRY(replacement->drop_old(if_not_kept));
  const Status created = replacement->create_new(descriptor);
  if (!created.ok()) return replacement->roll_back(write_failure(created.error()));
  return replacement;
}

Status TableReplacement::drop_old(IfNotKept if_not_kept) {
  client::DropOptions options{.id = old_.table_id, .protect = kReplacementProtection};
  auto dropped = ask_connection(source_, client::drop_table, old_.path, options);
  kept_ = dropped.ok();
  if (kept_) return {};
  // Older servers would not move a lake table out of the way.
  const bool cannot_keep = dropped.code() == ErrorCode::kInvalidConfig ||
                           (dropped.code() == ErrorCode::kUnsupportedVersion && !has_lake_);
  if (cannot_keep && if_not_kept == IfNotKept::kDelete) {
    options.protect.reset();
    dropped = ask_connection(source_, client::drop_table, old_.path, options);
    if (dropped.ok()) return {};
  }
  Error failure = in_context(write_failure(dropped.error()), "cannot replace table {}", old_.path);
  if (dropped.code() == ErrorCode::kInvalidConfig || dropped.code() == ErrorCode::kUnsupportedVersion)
    return reword(failure, "{}; run DROP TABLE first", failure.message);
  // The drop may have taken place although its response was lost.
  (void)restore_old();
  return failure;
}

Status TableReplacement::create_new(const model::TableDescriptor& descriptor) {
  STROM_TRY(source_.ask(&client::Admin::create_table_with_defaults, old_.path, descriptor,
                        client::IfExists::kFail));
  new_id_ = STROM_TRY(source_.ask(&client::Admin::table, old_.path)).table_id;
  return {};
}

// The new table is kept too, since other writers may have added rows to it.
Status TableReplacement::restore_old() const {
  if (new_id_) {
    const client::DropOptions options{.if_missing = client::IfMissing::kIgnore, .id = new_id_};
    STROM_TRY(ask_connection(source_, client::drop_table, old_.path, options));
  }
  STROM_TRY(ask_connection(source_, client::undrop_table, old_.path, client::UndropOptions{old_.table_id}));
  return {};
}

Status TableReplacement::end(const Status& filled) {
  if (is_protected_) STROM_TRY(switch_.end(filled));
  if (!filled.ok()) return roll_back(filled.error());
  if (const auto table = source_.ask(&client::Admin::table, old_.path);
      table.ok() && table->options.lake_enabled)
    tier_new_rows(control_, old_.path);
  if (kept_) release_old();
  return {};
}

void TableReplacement::release_old() const {
  (void)ask_connection(source_, client::protect_dropped_table, old_.path, old_.table_id, Millis(0));
  const auto tables = ask_connection(source_, client::list_dropped_tables, std::optional(old_.path.database));
  if (!tables.ok()) return;
  const auto old = std::ranges::find(*tables, old_.table_id, &client::DroppedTable::id);
  const client::DroppedTable entry =
      old != tables->end() ? *old : client::DroppedTable{old_.path, old_.table_id, {}};
  const std::string undo = fmt::format(R"(`DROP TABLE "{0}"."{1}"; UNDROP TABLE "{0}"."{1}" ID {2}`)",
                                       old_.path.database, old_.path.table, old_.table_id);
  print_notices(source_, admin::drop_notices({.tables = {entry}}, false, undo));
}

Error TableReplacement::roll_back(const Error& failure) const {
  if (!kept_) return in_context(failure, "the old table {} was dropped", old_.path);
  const Status restored = restore_old();
  if (restored.ok()) return in_context(failure, "table {} was not replaced, and has its old rows", old_.path);
  return in_context(failure,
                    "the old table {0} was dropped, and its undrop failed ({1}); drop any new table of that "
                    "name and run `strom table undrop {0} --id {2}`",
                    old_.path, restored.error().message, old_.table_id);
}

}  // namespace strom::sql
