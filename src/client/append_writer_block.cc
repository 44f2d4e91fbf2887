// AppendWriter::append_block(): sorts the rows of a block by bucket, and adds each bucket's share column by
// column. A row that has to wait or that fails goes through append(), after all rows before it.
#include <map>

#include "client/append_writer.h"
#include "client/batch_sender_target.h"
#include "client/block_router.h"

namespace strom::client {

namespace {

// The rows of a block that go to one partition, or to a table without partitions.
struct PartitionShare {
  BatchSender::Target* target = nullptr;
  std::map<model::BucketId, std::vector<uint32_t>> buckets;  // Without a bucket key, all are under bucket 0.
};

}  // namespace

size_t AppendWriter::add_ready_rows(const format::arrow::BlockRows& rows, size_t first) {
  BlockRouter router(router_);
  std::map<std::string, PartitionShare> shares;
  PartitionShare* share = nullptr;
  const bool partitioned = table().is_partitioned();
  size_t row = first;
  for (; row < rows.count(); ++row) {
    if (partitioned || share == nullptr) {
      const Result<std::string> partition = router.partition(rows.block(), row);
      if (!partition.ok()) break;
      share = &shares[*partition];
      if (share->target == nullptr) share->target = sender_.ready_target(*partition);
      if (share->target == nullptr) break;
    }
    const Result<model::BucketId> bucket =
        router_.by_key() ? router.bucket(rows.block(), row, share->target->placement->bucket_count())
                         : Result<model::BucketId>(model::BucketId(0));
    if (!bucket.ok()) break;
    share->buckets[*bucket].push_back(static_cast<uint32_t>(row));
  }
  for (const auto& [partition, to] : shares) {
    for (const auto& [keyed_bucket, chosen] : to.buckets) {
      for (std::span<const uint32_t> left = chosen; !left.empty();) {
        const model::BucketId bucket = router_.by_key() ? keyed_bucket : sender_.any_bucket(*to.target);
        left = left.subspan(sender_.add_block_rows(*to.target, bucket, rows, left));
      }
    }
  }
  return row;
}

async::Task<Status> AppendWriter::append_block(format::ColumnBlock block, async::Deadline deadline) {
  std::optional<format::arrow::BlockRows> rows;
  if (table().options.log_format == model::LogFormat::kArrow && block.row_type() == row_type_)
    rows.emplace(block);
  for (size_t next = 0; next < block.rows(); ++next) {
    if (rows && next < rows->count()) next = add_ready_rows(*rows, next);
    if (next < block.rows()) STROM_CO_TRY(co_await append(block.row(next), deadline));
  }
  co_return Status();
}

}  // namespace strom::client
