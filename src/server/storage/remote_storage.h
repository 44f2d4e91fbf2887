// How a server opens and checks its remote storage, and which root directory a table uses.
// Written down in docs/operations/remote-storage.md.
#pragma once

#include "base/options.h"
#include "server/core/context.h"

namespace strom::server {

// Whether the configuration asks for S3. Without that, no S3 client is created.
bool uses_s3(const Options& options);
// Contacts nothing. Its requests are counted in `metrics`. kInvalidConfig.
Result<std::unique_ptr<fs::FileSystem>> open_s3(async::Runtime& runtime, const Options& options,
                                                const std::optional<MetricScope>& metrics = std::nullopt,
                                                std::optional<size_t> connections = std::nullopt);

// A new budget of the configured size, for all file systems of one server.
std::shared_ptr<fs::TransferBudget> transfer_budget(const Options& options);

// Checks the roots of `files`, if it uses S3. A root that is unreachable or rejects requests fails
// only if this cluster has never used that endpoint or root: a full bucket must not keep servers down.
async::Task<Status> verify_s3(fs::FileSystem& files, const Options& options, metastore::Metastore& store,
                              async::EventLoop& loop);
// Repeats failed checks and token requests until `scope` stops, so that health recovers with the store.
async::Task<void> watch_s3(objectstore::S3FileSystem& remote, async::TaskScope& scope);

// The entries of remote.data.dirs, which may change at run time.
async::Task<Result<std::vector<std::string>>> listed_remote_roots(const Services& services);

// Where new files of a table or partition go: its recorded directory while that is one of remote.data.dirs,
// else remote.data.dir.
async::Task<Result<std::string>> remote_root_of(const Services& services, model::PhysicalTablePath path);

}  // namespace strom::server
