// The checks of `strom migrate`. Only reset_coordinator_epochs() changes metadata, and none changes a file.
// Written down in docs/operations/migration.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "async/runtime.h"
#include "base/options.h"
#include "coordinator/state.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"
#include "strom/migrate/server_logs.h"

namespace strom::app::migrate {

struct Findings {
  std::string_view product = "Fluss";  // the servers that ran last, for remedies
  bool is_stopped = false;
  std::vector<std::string> errors;  // each prevents the migration
  std::vector<std::string> warnings;

  template <class... Args>
  void error(fmt::format_string<Args...> format, Args&&... args) {
    errors.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
  template <class... Args>
  void warning(fmt::format_string<Args...> format, Args&&... args) {
    warnings.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
};

// A bucket of the cluster. It refers to the State that it was listed from.
struct Bucket {
  model::PhysicalTablePath path;
  model::TableBucket id;
  const coordinator::BucketState* state = nullptr;
  std::optional<std::string> remote_data_dir;  // as assigned to its table or partition

  std::string name() const { return fmt::format("bucket {} of {}", id.bucket, path); }
};
using Servers = std::map<model::ServerId, ServerLogs>;

// --- metadata.cc
std::vector<Bucket> list_buckets(const coordinator::State& state);
// Sets Findings::is_stopped.
async::Task<Status> check_stopped(metastore::Metastore& store, Findings& findings);
async::Task<Status> check_acls(metastore::Metastore& store, bool authorizer_enabled, Findings& findings);
void check_rebalance(const coordinator::State& state, Findings& findings);
// The configuration, a running rebalance, and table features that Strom lacks.
void check_features(const coordinator::State& state, const Options& options, Findings& findings);

// --- lake_tables.cc
// Opens each Paimon and Iceberg table and its registered snapshot, as a coordinator with these options would.
// Returns the number of intact snapshots, or nothing if there is no such table. Runs on the first loop.
async::Task<std::optional<size_t>> check_lake_tables(async::Runtime& runtime, fs::FileSystem& files,
                                                     const Options& options, const coordinator::State& state,
                                                     std::string cluster_id, Findings& findings);

// --- fluss_tables.cc and fluss_cluster.cc: the way back
async::Task<Status> check_tables_for_fluss(metastore::Metastore& store, const coordinator::State& state,
                                           const Options& options, Findings& findings);
async::Task<Status> check_cluster_for_fluss(metastore::Metastore& store, const coordinator::State& state,
                                            const Options& options, Findings& findings);
// A coordinator of Fluss 0.9.1 always has epoch 0, and elects no leader for a bucket that a higher epoch has
// written. Returns how many buckets it has changed. A repeated call completes an interrupted one.
async::Task<Result<size_t>> reset_coordinator_epochs(metastore::Metastore& store,
                                                     std::vector<Bucket> buckets);

// --- local_logs.cc; blocks
// Reads the data directories of the configured tablet server.
ServerLogs check_data_dirs(async::Disk& disk, const Options& options, const std::vector<Bucket>& buckets,
                           bool to_fluss, Findings& findings);
void compare_replicas(const std::vector<Bucket>& buckets, const Servers& servers, Findings& findings);

// --- remote_files.cc
struct RemoteTotals {
  size_t segments = 0;
  size_t snapshots = 0;
};
// Every remote segment, and every file of each bucket's newest KV snapshot, must exist with its recorded
// size.
async::Task<RemoteTotals> check_remote_files(fs::FileSystem& files, async::EventLoop& loop,
                                             const Options& options, const std::vector<Bucket>& buckets,
                                             const Servers& servers, Findings& findings);

}  // namespace strom::app::migrate
