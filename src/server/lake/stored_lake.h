// StoredLake: the registered lake snapshots, for leaders that recover from a loss. The rows come from a
// `strom-lake` child process, and become a KV snapshot on the home shard. Lives on: one shard.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "async/turns.h"
#include "kv/store.h"
#include "model/lake_snapshot.h"
#include "replica/lake_source.h"

namespace strom::server {

class KvSnapshots;
class Services;

class StoredLake final : public replica::LakeSource {
 public:
  // To be called before the first control request. `snapshots` is called on the home shard, and returns null
  // while the server starts.
  void connect(const Services& services, kv::Stores& stores, std::function<KvSnapshots*()> snapshots);

  async::Task<Result<std::optional<replica::LakeEnd>>> registered_end(model::TablePath path,
                                                                      model::TableBucket bucket) override;
  async::Task<Result<std::set<model::Offset>>> find_records(std::shared_ptr<const model::TableInfo> table,
                                                            model::BucketId bucket, replica::LakeEnd end,
                                                            Records wanted) override;
  async::Task<Result<std::vector<replica::BatchStamp>>> stamps(replica::Leadership order) override;
  async::Task<Result<kv::StateMark>> checkpoint_rows(replica::Leadership order,
                                                     std::shared_ptr<kv::Table> table, replica::LakeEnd end,
                                                     std::string directory, std::string scratch) override;
  async::Task<Status> commit_snapshot(replica::Leadership order, std::string directory, kv::StateMark mark,
                                      bool tagged_values) override;

 private:
  // The buckets of a table that ask at the same time share one read of its offsets file, which never changes.
  struct OffsetsFile {
    explicit OffsetsFile(async::EventLoop& loop) : turns(loop) {}
    async::Turns turns;
    std::optional<Result<std::optional<model::LakeOffsets>>> content;
  };
  async::Task<Result<std::shared_ptr<const model::LakeOffsets>>> read_offsets(model::TablePath path,
                                                                              model::TableId table,
                                                                              std::string uri);

  const Services* services_ = nullptr;
  kv::Stores* stores_ = nullptr;
  std::function<KvSnapshots*()> snapshots_;
  std::map<std::string, std::weak_ptr<OffsetsFile>> files_;  // by URI
};

}  // namespace strom::server
