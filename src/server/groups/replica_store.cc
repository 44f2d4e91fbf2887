#include "server/groups/replica_store.h"

#include "kafka/group/group_rows.h"
#include "server/groups/led_bucket.h"

namespace strom::server {

using async::Task;

namespace {

class ReplicaGroupStore final : public GroupStore {
 public:
  ReplicaGroupStore(std::shared_ptr<replica::Replica> replica,
                    std::function<bool(const model::TableBucket&)> may_exist)
      : bucket_(std::move(replica)), may_exist_(std::move(may_exist)) {}

  bool is_leader() const override { return bucket_.is_leader(); }
  bool is_replicated() const override { return bucket_.is_replicated(); }
  bool may_exist(const model::TableBucket& bucket) const override { return may_exist_(bucket); }

  Task<Status> load(std::function<void(kafka::GroupRow)> restore) override {
    STROM_CO_TRY(co_await bucket_.await_earlier_writes());
    const auto decode = [&restore](ByteView row) -> Status {
      restore(STROM_TRY(kafka::decode_group_row(row)));
      return {};
    };
    co_return co_await bucket_.scan(decode);
  }

  Task<Status> write(std::span<const kafka::GroupRow> rows) override {
    return bucket_.write(kafka::encode_group_rows(rows, LedBucket::kBatchBytes));
  }

 private:
  LedBucket bucket_;
  const std::function<bool(const model::TableBucket&)> may_exist_;
};

}  // namespace

std::unique_ptr<GroupStore> make_replica_store(std::shared_ptr<replica::Replica> replica,
                                               std::function<bool(const model::TableBucket&)> may_exist) {
  return std::make_unique<ReplicaGroupStore>(std::move(replica), std::move(may_exist));
}

}  // namespace strom::server
