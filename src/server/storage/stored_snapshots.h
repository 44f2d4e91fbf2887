// StoredSnapshots: gives a bucket its state back from the newest snapshot that is whole, when the local one
// is lost. Which snapshots there are is in the metadata store, their files are in the remote directory. Lives
// on: one shard. Format: docs/formats/kv-snapshot.md. Upstream counterpart:
// kv/snapshot/DefaultSnapshotContext (its provider of the latest snapshot).
#pragma once

#include "kv/ports.h"
#include "kv/store.h"
#include "metastore/metastore.h"

namespace strom::server {

class Services;

// Returns the documents of the bucket's snapshots that a loss has discarded, and that the coordinator keeps.
async::Task<Result<std::vector<std::string>>> discarded_snapshots(metastore::Metastore& store,
                                                                  model::TableBucket bucket);

class StoredSnapshots final : public kv::SnapshotSource {
 public:
  // To be called before the first order of the coordinator.
  void connect(const Services& services, const kv::Stores& stores) {
    services_ = &services;
    stores_ = &stores;
  }

  async::Task<Result<std::optional<kv::SnapshotExtent>>> newest(model::TableBucket bucket,
                                                                model::Offset log_end) override;
  async::Task<Result<std::optional<kv::StateMark>>> restore(model::PhysicalTablePath path,
                                                            model::TableBucket bucket, std::string directory,
                                                            model::Offset log_end,
                                                            async::StopSource* stop) override;
  async::Task<Status> mark_discarded(model::PhysicalTablePath path, model::TableBucket bucket) override;

 private:
  const Services* services_ = nullptr;
  const kv::Stores* stores_ = nullptr;
};

}  // namespace strom::server
