#include "ingest/mysql/cascades.h"

#include <algorithm>

#include "ingest/mysql/sql_tokens.h"

namespace strom::ingest::mysql {

Result<std::set<SourceName>> cascade_targets(Catalog& catalog, const SourceName& parent,
                                             ParentChange change) {
  std::set<SourceName> targets;
  std::map<SourceName, ParentChange> changes{{parent, std::move(change)}};
  for (std::set<SourceName> pending{parent}; !pending.empty();) {
    const SourceName table = pending.extract(pending.begin()).value();
    const ParentChange& cause = changes[table];
    const auto is_updated = [&](const std::string& column) {
      return cause.updates_any_column || cause.updated_columns.contains(column);
    };
    const auto keys = STROM_TRY(catalog.cascading_keys(table));
    for (const ForeignKey& key : keys) {
      const bool deletes = cause.deletes && key.actions.delete_deletes;
      const bool updates = (cause.deletes && key.actions.delete_updates) ||
                           (key.actions.update_updates && std::ranges::any_of(key.referenced, is_updated));
      if (!deletes && !updates) continue;
      targets.insert(key.child);
      ParentChange& effect = changes[key.child];
      if (deletes && !std::exchange(effect.deletes, true)) pending.insert(key.child);
      for (const std::string& column : key.columns) {
        if (updates && effect.updated_columns.insert(column).second) pending.insert(key.child);
      }
    }
  }
  return targets;
}

std::map<std::string, ForeignKeyActions> parse_foreign_key_actions(std::string_view definition) {
  std::map<std::string, ForeignKeyActions> actions;
  const auto tokens = tokenize(definition);
  for (SqlCursor sql(tokens); sql.skip_past("CONSTRAINT");) {
    const std::string name = sql.next();
    const SqlCursor clause = sql.next_clause();
    if (!clause.at("FOREIGN KEY")) continue;
    actions[name] = {.delete_deletes = clause.contains("ON DELETE CASCADE"),
                     .delete_updates = clause.contains("ON DELETE SET"),
                     .update_updates = clause.contains("ON UPDATE CASCADE|ON UPDATE SET")};
  }
  return actions;
}

}  // namespace strom::ingest::mysql
