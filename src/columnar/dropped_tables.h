// DroppedTables: where a catalog keeps the lake tables of dropped tables once their names are needed, and how
// a staged one gets its name. Calls block; one thread at a time. Written down in
// docs/formats/lake-children.md. Fluss has no counterpart.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lake/store.h"
#include "model/table_path.h"

namespace strom::columnar {

struct DroppedName {
  model::TablePath path;  // in the catalog, before the move
  std::string key;        // Unique per table; digits and underscores.
};

// A repeated call completes an interrupted one. Until then, a table may be partly in both places, but other
// engines get all its rows or an error.
class DroppedTables {
 public:
  struct Moved {
    std::string former_location;  // It is empty unless the files stayed where they were.
  };

  virtual ~DroppedTables() = default;
  // Nullopt unless the table has been moved away, at least in part.
  virtual Result<std::optional<Moved>> find(const DroppedName& name) = 0;
  // The caller has checked that the table at `name.path` is the dropped one.
  virtual Status move_away(const DroppedName& name) = 0;
  // The caller has checked that no other table is at `name.path`.
  virtual Status move_back(const DroppedName& name) = 0;
  // Deletes what has been moved away.
  virtual Status purge(const DroppedName& name) = 0;
  // Lets other engines see the table of Catalog::staged(), if there is one.
  virtual Status publish(const DroppedName& name) = 0;
  // kUnsupportedVersion if the catalog can neither move nor publish a table.
  virtual Status check_can_move(const DroppedName& /*name*/) { return {}; }
};

// A staged table has the files that would make its directory a table in this subdirectory.
inline constexpr std::string_view kStagedDirectory = ".staged";

// A catalog whose tables are directories.
struct DirectoryLayout {
  std::string warehouse;
  std::function<std::string(const model::TablePath&)> directory;
  // For a file that makes its directory a table, the version, from 0; otherwise nullopt. The argument is
  // relative to the directory.
  std::function<std::optional<int64_t>(std::string_view)> version;
};

// Keeps them in WAREHOUSE/.dropped/KEY. `store` outlives the result.
std::unique_ptr<DroppedTables> open_dropped_directories(lake::Store& store, DirectoryLayout layout);

}  // namespace strom::columnar
