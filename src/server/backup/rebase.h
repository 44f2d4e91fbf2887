// Rebase: gives a table's metadata another remote directory, name and IDs. Segments, SST files and
// write-ahead objects contain none of these, so they stay as they are. Pure; any thread. Format:
// docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include "model/lake_snapshot.h"
#include "model/node_table.h"
#include "server/backup/descriptor_files.h"

namespace strom::server::backup {

class TableRebase {
 public:
  struct Partition {
    model::PartitionId id;
    std::string root;
  };
  struct Target {
    model::TablePath path;
    model::TableId id;
    std::string root;       // of the logs and KV snapshots
    std::string lake_root;  // of the offsets files; always remote.data.dir
    // By old ID. A partition that is not listed keeps its ID, and gets `root`.
    std::map<model::PartitionId, Partition> partitions = {};
  };

  // `nodes` have the table `path`.
  static Result<TableRebase> make(const Nodes& nodes, const model::TablePath& path, Target target);

  const model::TablePath& old_path() const { return path_; }
  model::TableId old_id() const { return id_; }
  const Target& target() const { return target_; }

  // Returns the new URI of a file of the table, given its old URI or its path relative to any root. Fails
  // with kCorruptRecord for a file of another table or of an unknown partition.
  Result<std::string> file(std::string_view uri) const;
  // Returns whether the file is a manifest, a snapshot's document or an offsets file.
  static bool is_document(std::string_view uri);
  // Returns the new content of such a file.
  Result<std::string> document(std::string_view uri, std::string_view content) const;
  // Leaves out the offsets of dropped partitions.
  model::LakeOffsets offsets(const model::LakeOffsets& old) const;
  // Returns the new nodes of the table, its partitions and its buckets, without that of its database.
  Result<Nodes> nodes(const Nodes& old) const;

 private:
  TableRebase(model::TablePath path, model::TableId id, Target target)
      : path_(std::move(path)), id_(id), target_(std::move(target)) {}

  Result<model::TableBucket> bucket(const model::TableBucket& old) const;
  Result<std::string> registration(std::string_view text) const;
  Result<std::string> lake_node(std::string_view text) const;
  Result<std::string> bucket_node(std::string_view name, const std::string& data) const;
  Status add_bucket_nodes(const Nodes& old, Subject from, Subject to, Nodes& rebased) const;

  model::TablePath path_;
  model::TableId id_;
  Target target_;  // lists every partition
  Partitions partitions_;
};

// Removes the nodes that have exactly this fate.
void erase_nodes(Nodes& nodes, model::InRestore fate);

}  // namespace strom::server::backup
