// PathRewriter: writes a snapshot's manifest list, manifests and position deletes again, with other paths in
// them. It changes nothing else, so IDs, sequence numbers, row IDs and other engines' fields stay. It holds
// one manifest at a time, and the names of the files that it has rewritten. One thread at a time.
#pragma once

#include <functional>

#include "iceberg/files.h"
#include "iceberg/manifest.h"

namespace strom::iceberg {

using PathMap = std::function<std::string(const std::string&)>;

enum class FileRole : uint8_t {
  kPortable,    // data and equality deletes
  kNamesPaths,  // the manifest list, manifests, position deletes and deletion vectors
};
// `path` is as the metadata has it.
using SnapshotFileVisitor = std::function<Status(const std::string& path, int64_t bytes, FileRole role)>;

// Visits each file of a snapshot once. `source` says where the store has the file of a path.
// kLakeSnapshotNotExist if the list or a manifest is missing.
Status visit_snapshot_files(lake::Store& store, const PathMap& source, const std::string& manifest_list,
                            const SnapshotFileVisitor& visit);

struct PathRewrite {
  lake::Store& from;
  PathMap source;  // where `from` has the file of a path
  lake::Store& to;
  PathMap target;        // the new path of a file that is not rewritten
  std::string location;  // of the table in `to`
};

class PathRewriter {
 public:
  // `staged` names the new files, and outlives this object.
  PathRewriter(PathRewrite how, StagedFiles& staged) : how_(std::move(how)), staged_(staged) {}

  // Returns the new manifest list. Snapshots share what they shared before. kLakeSnapshotNotExist if a file
  // that must be rewritten is missing.
  Result<std::string> rewrite(const Snapshot& snapshot);
  // The old paths of all files that it has read so far.
  const std::set<std::string>& replaced() const { return replaced_; }

 private:
  struct Rewritten {
    std::string path;
    int64_t bytes = 0;
    // Of position deletes: the bounds of the paths in them, and the offset of a vector.
    std::string lower = {};
    std::string upper = {};
    std::optional<int64_t> offset = std::nullopt;
  };

  Result<Rewritten> rewrite_manifest(const ManifestFile& manifest);
  Result<Rewritten> rewrite_deletes(const ContentFile& deletes);
  Result<Rewritten> rewrite_positions(const ContentFile& deletes, const std::string& path);
  void rewrite_entry(Json& file) const;

  const PathRewrite how_;
  StagedFiles& staged_;
  std::map<FileId, Rewritten> rewritten_;
  std::set<std::string> replaced_;
};

}  // namespace strom::iceberg
