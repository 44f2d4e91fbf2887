// Loads the State from the metadata store when a coordinator takes over. Assignments of tables and partitions
// that are gone become deletions to finish. Who is alive is not loaded: that comes as events. Lives on: the
// store's loop.
#pragma once

#include "async/task.h"
#include "coordinator/state.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"

namespace strom::coordinator {

// kLogStorage or kUnknownServerError when a node can't be read: which one, and why.
// Files of leases that can't be read don't matter here: LeaseState says what follows.
async::Task<Result<State>> load_state(metastore::Metastore& store, fs::FileSystem& files,
                                      async::EventLoop& loop);

// Its part about databases, tables, partitions and buckets.
async::Task<Status> load_tables(metastore::Metastore& store, async::EventLoop& loop, State& state);
// Its part about dropped tables, which follows that one.
async::Task<Status> load_dropped_tables(metastore::Metastore& store, async::EventLoop& loop, State& state);
// Its part about replacements, which follows both.
async::Task<Status> load_replacements(metastore::Metastore& store, async::EventLoop& loop, State& state);

// The committed snapshots of a bucket of a primary-key table, newest first.
async::Task<Result<std::vector<model::KvSnapshotNode>>> read_kv_snapshots(metastore::Metastore& store,
                                                                          TableBucket bucket);

}  // namespace strom::coordinator
