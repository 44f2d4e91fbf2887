// TableCopies: what backup copies and restores need from a lake format. Calls block; any thread except a
// loop. Format: docs/formats/lake-copies.md.
#pragma once

#include <chrono>
#include <functional>

#include "lake/store.h"
#include "model/lake_rebase.h"

namespace strom::lake {

// The pin of a copy that was killed lapses after this time.
inline constexpr std::chrono::milliseconds kCopyPinTime = std::chrono::hours(24);

// An immutable file of a snapshot.
struct CopyFile {
  std::string path;
  Store* store = nullptr;  // It has the table's credentials, and lives as long as the catalog.
  uint64_t bytes = 0;
};
// An error ends the visit.
using CopyVisitor = std::function<Status(const CopyFile&)>;

class TableCopies {
 public:
  virtual ~TableCopies() = default;
  // See tier/lake_copy.h for these three.
  virtual Result<std::string> pin(const model::TableInfo& table, int64_t snapshot) = 0;
  virtual Status visit_files(const model::TableInfo& table, std::string_view description,
                             const CopyVisitor& visit) = 0;
  virtual Status unpin(const model::TableInfo& table) = 0;

  // These implement two modes of model::LakeRebase. For import(), the node has a snapshot, and `copy` has the
  // description's files under their original paths.
  virtual Result<model::LakeRebased> import(const model::LakeRebase& request, Store& copy) = 0;
  virtual Result<model::LakeRebased> relocate(const model::LakeRebase& request) = 0;
};

// Returns a JSON property that belongs to one table, such as the column map, with its member `table` changed
// from one table_identity() to another. Nullopt if it is malformed or another table's.
std::optional<std::string> reassigned_property(std::string_view value, std::string_view from,
                                               std::string_view to);

// Returns where the request's `remote_dir` has this offsets file, or `path` if the file is another table's.
std::string relocated_offsets_path(const model::LakeRebase& request, const std::string& path);

// Whether this property of a lake table repeats an option that gave it its name, which `table` lacks.
bool is_stale_name_property(std::string_view key, const model::TableInfo& table);

// The kLakeTableAlreadyExist of an import whose name is taken.
Error name_taken_error(std::string_view location, std::string_view owner);

}  // namespace strom::lake
