#include "server/groups/replica_store.h"

#include "format/kv_batch.h"
#include "kafka/group/group_rows.h"
#include "replica/replica.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kGroupWriteTimeout = std::chrono::seconds(5);
constexpr size_t kGroupBatchBytes = 1 << 20;

Task<Status> restore_scanned_rows(kv::Scan& scan, const std::function<void(kafka::GroupRow)>& restore) {
  for (bool more = true; more;) {
    const kv::ScanPage page = STROM_CO_TRY(co_await scan.next({.bytes = kGroupBatchBytes}));
    if (page.row_count == 0) break;
    Buffer batch;
    for (const Slice& part : page.rows) append(batch, part.view());
    const auto values = STROM_CO_TRY(format::parse_value_batch(batch));
    for (const format::KvValue& value : values) restore(STROM_CO_TRY(kafka::decode_group_row(value.row)));
    more = page.more;
  }
  co_return Status();
}

class ReplicaGroupStore final : public GroupStore {
 public:
  ReplicaGroupStore(std::shared_ptr<replica::Replica> replica,
                    std::function<bool(const model::TableBucket&)> may_exist)
      : replica_(std::move(replica)), epoch_(replica_->leader_epoch()), may_exist_(std::move(may_exist)) {}

  bool is_leader() const override { return replica_->is_leader() && replica_->leader_epoch() == epoch_; }
  bool is_replicated() const override { return replica_->replicas().size() > 1; }
  bool may_exist(const model::TableBucket& bucket) const override { return may_exist_(bucket); }

  Task<Status> load(std::function<void(kafka::GroupRow)> restore) override {
    STROM_CO_TRY(co_await replica_->catch_up());
    // This server's own last write of an earlier epoch may have been appended after the election.
    STROM_CO_TRY(co_await replica_->wait_until_committed(replica_->log().next_offset(), deadline()));
    STROM_CO_TRY(check_epoch());
    const auto tablet = STROM_CO_TRY(replica_->kv());
    const auto scan = STROM_CO_TRY(tablet->scan());
    const Status restored = co_await restore_scanned_rows(*scan, restore);
    co_await scan->end();
    co_return restored;
  }

  // The limit on disk usage does not apply, so that consumers can drain a cluster whose disks are filling.
  Task<Status> write(std::span<const kafka::GroupRow> rows) override {
    for (Buffer& batch : kafka::encode_group_rows(rows, kGroupBatchBytes)) {
      // Otherwise put() would wait here, and could then write in a later epoch.
      if (replica_->log().outruns_disk(batch.size())) co_await replica_->log().wait_for_disk(batch.size());
      STROM_CO_TRY(check_epoch());
      STROM_CO_TRY(co_await replica_->put({Slice::own(std::move(batch))}, replica::Acks::kAll, deadline()));
    }
    co_return check_epoch();
  }

 private:
  async::Instant deadline() const { return replica_->loop().now() + kGroupWriteTimeout; }
  Status check_epoch() const {
    if (is_leader()) return {};
    return make_error(ErrorCode::kNotLeaderOrFollower, "the group's coordinator has changed; retry");
  }

  const std::shared_ptr<replica::Replica> replica_;
  const model::LeaderEpoch epoch_;
  const std::function<bool(const model::TableBucket&)> may_exist_;
};

}  // namespace

std::unique_ptr<GroupStore> make_replica_store(std::shared_ptr<replica::Replica> replica,
                                               std::function<bool(const model::TableBucket&)> may_exist) {
  return std::make_unique<ReplicaGroupStore>(std::move(replica), std::move(may_exist));
}

}  // namespace strom::server
