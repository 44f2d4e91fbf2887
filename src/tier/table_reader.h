// TableReader: reads single buckets of a table from the servers as change batches (columnar/batch.h). Calls
// block; any thread except the connection's loop, several at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "client/table_offsets.h"
#include "columnar/batch.h"
#include "model/partition.h"
#include "model/table_info.h"

namespace strom::client {
class LogRows;
}  // namespace strom::client

namespace strom::tier {

// A bucket and its readable offsets at one moment.
struct SourceBucket {
  model::TableBucket id;
  std::optional<std::string> partition;               // its name
  model::Offset start;                                // the first offset that the servers still have
  model::Offset end;                                  // the high watermark
  int32_t bucket_count = 0;                           // of its partition
  std::optional<model::LeaderEpoch> loss_epoch = {};  // It changes if the bucket has lost records.
  std::optional<client::CountedRows> rows = {};       // if its KV store keeps a count
  std::optional<model::Offset> source_end = {};       // see client::SourceMarks
  std::optional<int64_t> refills = {};                // that its leader has heard of

  bool is_historical() const { return partition == model::kHistoricalPartition; }
};

// The rows of a primary-key bucket, as inserts, and the changelog offset that follows them.
struct BucketState {
  model::Offset offset;
  columnar::BatchStream rows;
};

using PartitionIds = std::map<std::string, model::PartitionId>;

class TableReader {
 public:
  // `columns` are columns of `table`, at least one, in the order of the batches; a column that older records
  // lack is null. The connection outlives the reader and its streams. A call waits for an unavailable bucket
  // for `timeout`, and 30 s at most.
  TableReader(client::Connection& connection, model::TableInfo table, std::vector<model::Column> columns,
              std::optional<Millis> timeout = std::nullopt);

  // See client::OffsetListing::on_wait. Only buckets() calls it.
  void set_wait_notice(std::function<void(const Error&)> notice) { on_wait_ = std::move(notice); }
  const columnar::SchemaPtr& schema() const { return schema_; }

  // All buckets of the partitions that exist, the historical one included, and that `wanted`, if set, accepts
  // by name. `asked`, if set, gets a bucket and its partition's bucket count; the offsets of a bucket that it
  // refuses have no meaning. `others`, if given, receives the partitions that are not wanted.
  Result<std::vector<SourceBucket>> buckets(const std::function<bool(const std::string&)>& wanted = {},
                                            const std::function<bool(int32_t, int32_t)>& asked = {},
                                            PartitionIds* others = nullptr) const;
  // Returns these buckets as they are now, and perhaps others, but none of a dropped partition.
  Result<std::vector<SourceBucket>> list_again(const std::vector<SourceBucket>& buckets) const;
  // The present end of each of these buckets. kPartitionNotExists if one was dropped, and
  // kFencedLeaderEpoch if one has accepted a loss.
  Result<std::map<model::TableBucket, model::Offset>> ends(const std::vector<SourceBucket>& buckets) const;
  // The records in [from, to); with `to` nullopt, the stream follows the log and yields an empty batch while
  // it is idle. kLogOffsetOutOfRange if records are no longer there.
  // A batch that cannot be decoded fails the stream, or is skipped if `undecodable` accepts it.
  using Undecodable = std::function<Status(const client::LogRows&, const Error&)>;
  Result<columnar::BatchStream> read_log(const SourceBucket& bucket, model::Offset from,
                                         std::optional<model::Offset> to, Undecodable undecodable = {}) const;
  Result<BucketState> read_state(const SourceBucket& bucket) const;

 private:
  client::Connection& connection_;
  model::TableInfo table_;
  std::vector<model::Column> columns_;
  columnar::SchemaPtr schema_;
  async::Duration patience_;
  std::function<void(const Error&)> on_wait_;
};

// kInvalidColumnProjection unless the columns that a client found by name in the newest schema are `wanted`.
Status check_same_columns(const std::vector<model::Column>& found, const std::vector<model::Column>& wanted);

// The server's name of the partition with these typed values.
Result<std::string> partition_name(const model::TableInfo& table, const std::vector<format::Value>& values);

}  // namespace strom::tier
