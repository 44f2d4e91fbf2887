// Restore: rebuilds the metadata of a stopped cluster or standalone server from the newest checkpoint, the
// table descriptors, the remote files and whatever the metadata store still holds.
//     read and merge the sources -> verify the files -> fence -> write a checkpoint -> import
// It touches no log. Each bucket starts without a leader, and the coordinator then elects the replica with
// the longest log, which continues at the remote log if that is longer. Lives on: one loop. Rationale:
// docs/decisions/0050-backup-and-restore.md. Fluss has no counterpart.
#pragma once

#include "metastore/metastore.h"
#include "model/table_options.h"
#include "model/table_path.h"
#include "server/backup/directory.h"
#include "server/backup/spool_file.h"

namespace strom::server::backup {

struct RestoreRequest {
  std::vector<std::string> remote_roots;  // remote.data.dir first
  std::string backup_root;                // empty without strom.backup.dir
  std::vector<std::string> data_dirs;     // of this machine; they must not belong to another cluster
  // The tablet servers of the restored cluster. Empty: the buckets keep their replicas.
  std::vector<model::ServerId> servers;
  bool accept_loss = false;                 // missing and corrupt files become warnings
  std::vector<std::string> locations = {};  // These are the written_locations() of the configuration.
  bool take_over = false;  // A copy may change the original's files outside its remote.data.dir.
  std::optional<model::ServerId> standalone = std::nullopt;  // the server, if `data_dirs` has all logs
  std::optional<model::Timestamp> now = std::nullopt;
  std::map<model::LakeFormat, std::string> lakes = {};  // These are the lake_locations() among `locations`.
  bool is_new_cluster = false;  // Its nodes and files have just come from a backup copy, and are rebased.
  Millis keep_time{0};          // The files of the KV snapshots that are given up stay this long after `now`.
  std::string copy_dir = {};    // This is the value of strom.backup.copy.dir.
};

struct RestoredTable {
  model::TablePath path;
  int64_t buckets = 0;
  model::Timestamp recovery_point = model::kNoTimestamp;  // unknown without a checkpoint of the table
  int64_t remote_offsets = 0;  // the sum of the offsets at which its buckets end in remote storage
  bool is_whole = false;       // It is diskless, and no row is known to be missing.
  bool is_proven = true;  // Its write-ahead streams say where they end, so none can be missing unnoticed.
};

// The content of small files, by URI.
using Documents = std::map<std::string, std::string>;

struct RestorePlan {
  std::string cluster;
  std::optional<CheckpointId> checkpoint;
  int64_t generation = 0;  // the highest that any source has
  Nodes nodes;             // the new metadata, parents included
  std::vector<RestoredTable> tables;
  std::vector<std::string> warnings;
  bool is_copy = false;      // Other tools have copied the files, so lake tables may have to be relocated.
  Documents documents = {};  // of a copy; they replace those that name the original
};

// Only reads. `existing` is the content of the metadata store. Errors: kInvalidConfig if a source is missing
// or belongs to another cluster, kCorruptRecord if a file is missing or corrupt, and those of `files`.
async::Task<Result<RestorePlan>> plan_restore(fs::FileSystem& files, async::EventLoop& loop,
                                              RestoreRequest request, const Nodes& existing);
// Fences the old cluster's deletions, write-ahead logs and checkpoints, and plans again, since it may have
// written meanwhile. Returns that plan, which is also the first checkpoint of a new generation.
async::Task<Result<RestorePlan>> take_over_backup(fs::FileSystem& files, async::EventLoop& loop,
                                                  RestoreRequest request, const Nodes& existing,
                                                  RestorePlan plan);

// Returns all nodes of the store.
async::Task<Result<Nodes>> read_store(metastore::Metastore& store, async::EventLoop& loop);
// The same, but fails with kInvalidConfig if servers are registered there.
async::Task<Result<Nodes>> read_stopped_store(metastore::Metastore& store, async::EventLoop& loop);
// Turns the store's `existing` nodes into `nodes`. Servers refuse to start until it has ended, and an
// interrupted restore can be repeated.
async::Task<Status> import_nodes(metastore::Metastore& store, const Nodes& existing, const Nodes& nodes);

// --- between the files of the restore

// What is wrong with a backup. Any of `damage` stops a restore that does not accept loss.
struct Findings {
  std::vector<std::string> damage;
  std::vector<std::string> warnings;
  bool has_wal_damage = false;
};

// Brings `nodes` up to date with the descriptors below `root` and in `spool`, and raises its ID counters and
// coordinator epoch to theirs. An ISR that no descriptor confirms is emptied. Returns whether there are
// descriptors.
async::Task<Result<bool>> merge_descriptors(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                            const Spool& spool, Nodes& nodes, Findings& findings);
// Returns the later registration, with the secrets that only `base` can have.
Result<model::TableRegistration> merge_registrations(const model::TableRegistration& base,
                                                     model::TableRegistration described);
async::Task<Status> write_documents(fs::FileSystem& files, async::EventLoop& loop,
                                    const Documents& documents);
// Descriptors bring tables back without the features that they use, and older releases must stay out.
Status restore_features(Nodes& nodes, const std::string& cluster);

}  // namespace strom::server::backup
