// SnapshotDirectory: a private copy of a Fluss server's KV snapshot in the temporary directory, and the
// values in it. All calls block; one thread at a time. Format: docs/formats/kv-snapshot.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::ingest::table_mirror {

// All errors are kStorage.
class SnapshotDirectory {
 public:
  static Result<std::unique_ptr<SnapshotDirectory>> create(const std::string& pipeline_id);
  // Deletes the directories that killed workers of this pipeline have left.
  static void remove_leftovers(const std::string& pipeline_id);
  // Deletes the directory.
  ~SnapshotDirectory();

  Status append(const std::string& name, ByteView bytes);
  // Returns the next values, until they have about this size. None are left when it returns none. All files
  // must be complete.
  Result<std::vector<Buffer>> read(size_t bytes);

 private:
  struct Reader;
  explicit SnapshotDirectory(std::string path);

  std::string path_;
  std::unique_ptr<Reader> reader_;
};

}  // namespace strom::ingest::table_mirror
