// TableCopies: what backup copies and restores need from a lake format. Calls block; any thread except a
// loop. A `path` is the table's name in the catalog. Format: docs/formats/lake-copies.md.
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
  std::string path;        // in `store`
  Store* store = nullptr;  // It has the table's credentials, and lives as long as the catalog.
  uint64_t bytes = 0;
};
// An error ends the visit.
using CopyVisitor = std::function<Status(const CopyFile&)>;

class TableCopies {
 public:
  virtual ~TableCopies() = default;
  // See tier/lake_copy.h for these three. pin() describes `snapshot`, or the empty table without one, as the
  // tiering snapshot `registered`.
  virtual Result<std::string> pin(const model::TablePath& path, std::optional<int64_t> snapshot,
                                  int64_t registered) = 0;
  virtual Status visit_files(const model::TablePath& path, std::string_view description,
                             const CopyVisitor& visit) = 0;
  virtual Status unpin(const model::TablePath& path) = 0;

  // Implement the modes of model::LakeRebase with these names.
  virtual Result<model::LakeRebased> import(const model::LakeRebase& request,
                                            std::string_view description) = 0;
  virtual Result<model::LakeRebased> relocate(const model::LakeRebase& request) = 0;
};

}  // namespace strom::lake
