#include "server/groups/led_bucket.h"

#include "format/kv_batch.h"
#include "replica/replica.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kInternalWriteTimeout = std::chrono::seconds(5);

Task<Status> pass_scanned_rows(kv::Scan& scan, const LedBucket::RowSink& sink) {
  for (bool more = true; more;) {
    const kv::ScanPage page = STROM_CO_TRY(co_await scan.next({.bytes = LedBucket::kBatchBytes}));
    if (page.row_count == 0) break;
    Buffer batch;
    for (const Slice& part : page.rows) append(batch, part.view());
    const auto values = STROM_CO_TRY(format::parse_value_batch(batch));
    for (const format::KvValue& value : values) STROM_CO_TRY(sink(value.row));
    more = page.more;
  }
  co_return Status();
}

}  // namespace

LedBucket::LedBucket(std::shared_ptr<replica::Replica> replica)
    : replica_(std::move(replica)), epoch_(replica_->leader_epoch()) {}

bool LedBucket::is_leader() const { return replica_->is_leader() && replica_->leader_epoch() == epoch_; }

bool LedBucket::is_replicated() const { return replica_->replicas().size() > 1; }

Status LedBucket::check_epoch() const {
  if (is_leader()) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower, "the coordinator has changed; retry");
}

Task<Status> LedBucket::await_earlier_writes() {
  STROM_CO_TRY(co_await replica_->catch_up());
  // This server's own last write of an earlier epoch may have been appended after the election.
  STROM_CO_TRY(co_await replica_->wait_until_committed(replica_->log().next_offset(),
                                                       replica_->loop().now() + kInternalWriteTimeout));
  co_return check_epoch();
}

Task<Status> LedBucket::scan(RowSink sink) {
  STROM_CO_TRY(check_epoch());
  const auto tablet = STROM_CO_TRY(replica_->kv());
  const auto rows = STROM_CO_TRY(tablet->scan());
  const Status passed = co_await pass_scanned_rows(*rows, sink);
  co_await rows->end();
  co_return passed;
}

Task<Result<std::optional<Buffer>>> LedBucket::lookup(Buffer key) {
  STROM_CO_TRY(check_epoch());
  const auto tablet = STROM_CO_TRY(replica_->kv());
  const kv::StoredValues values = STROM_CO_TRY(co_await tablet->lookup({Slice::own(std::move(key))}));
  STROM_CO_TRY(check_epoch());
  if (!values[0]) co_return std::optional<Buffer>();
  const format::KvValue value = STROM_CO_TRY(format::KvValue::parse(values[0]->view()));
  co_return std::optional(Buffer(value.row.begin(), value.row.end()));
}

// The limit on disk usage does not apply, so that consumers can drain a cluster whose disks are filling.
Task<Status> LedBucket::write(std::vector<Buffer> batches) {
  for (Buffer& batch : batches) {
    // Otherwise put() would wait here, and could then write in a later epoch.
    if (replica_->log().outruns_disk(batch.size())) co_await replica_->log().wait_for_disk(batch.size());
    STROM_CO_TRY(check_epoch());
    STROM_CO_TRY(co_await replica_->put({Slice::own(std::move(batch))}, replica::Acks::kAll,
                                        replica_->loop().now() + kInternalWriteTimeout));
  }
  co_return check_epoch();
}

}  // namespace strom::server
