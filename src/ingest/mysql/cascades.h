// Which tables a change can reach through foreign keys. InnoDB performs these actions without logging them.
// Pure, apart from the Catalog.
#pragma once

#include <set>

#include "ingest/mysql/catalog.h"

namespace strom::ingest::mysql {

struct ParentChange {
  bool deletes = false;
  bool updates_any_column = false;
  std::set<std::string> updated_columns = {};  // as the foreign keys spell them
};

// Returns the tables whose rows may have changed as a result, which can include `parent`.
Result<std::set<SourceName>> cascade_targets(Catalog& catalog, const SourceName& parent, ParentChange change);

// Returns the actions of each constraint in the output of SHOW CREATE TABLE, by its name.
std::map<std::string, ForeignKeyActions> parse_foreign_key_actions(std::string_view definition);

}  // namespace strom::ingest::mysql
