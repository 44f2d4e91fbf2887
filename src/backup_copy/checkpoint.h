// Checkpoint: one state of a cluster in a copy of its backup. It has the metadata nodes as the original had
// them, and says which object of the copy holds each file that they name. Pure; any thread. Format:
// docs/formats/backup-copy.md. Fluss has no counterpart.
#pragma once

#include "backup_copy/archive.h"
#include "model/ids.h"
#include "model/table_options.h"
#include "model/table_path.h"

namespace strom::backup_copy {

struct File {
  std::string path;    // the URI at which the original had it
  std::string object;  // relative to the copy's directory; see Vault::path_of()
  fs::Content content;
  // Tells files with one path and size apart: the modification time or the checksum. It is 0 if the path is
  // never reused.
  int64_t version = 0;
  friend bool operator==(const File&, const File&) = default;
};

// One snapshot of a lake table.
struct LakeCopy {
  model::LakeFormat format = model::LakeFormat::kPaimon;
  std::string location;  // the table's directory in the original's warehouse
  int64_t snapshot_id = 0;
  std::string details;  // what the lake format needs beside the files, in a form of its own
  std::vector<File> files;
  friend bool operator==(const LakeCopy&, const LakeCopy&) = default;
};

struct TableCopy {
  model::TablePath path;
  model::TableId id;
  // Manifests, segments, KV snapshots and lake offsets files. Each is below one of the checkpoint's roots.
  std::vector<File> files;
  std::optional<LakeCopy> lake;
  friend bool operator==(const TableCopy&, const TableCopy&) = default;
};

struct Checkpoint {
  std::string cluster;
  model::Timestamp time;            // It holds nothing later. This is also its name in the copy.
  model::Timestamp recovery_point;  // It holds every row that was acknowledged before.
  std::vector<std::string> roots;   // the original's remote directories, remote.data.dir first
  std::string backup_dir;           // the original's strom.backup.dir
  std::vector<std::string> warehouses;
  Nodes nodes;
  std::vector<File> files;        // of no single table: the start offsets of producers
  std::vector<TableCopy> tables;  // sorted by ID

  // Returns null if there is no such table.
  const TableCopy* find_table(const model::TablePath& path) const;
  // Returns the files of the cluster, of all tables and of their lakes.
  std::vector<const File*> all_files() const;
  // Returns `path` without the longest of `roots` that contains it, such as `log/db/t-1/0/…`.
  std::optional<std::string> relative_path(std::string_view path) const;

  Buffer encode() const;
  // Fails with kCorruptRecord, or with kUnsupportedVersion for a later format. No path or object name of the
  // result has a component `..`.
  static Result<Checkpoint> parse(ByteView bytes);
  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

// Whether `path` is `directory` or below it. Both are in the form of fs::FileSystem::root().
bool is_within(std::string_view path, std::string_view directory);

}  // namespace strom::backup_copy
