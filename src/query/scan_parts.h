// ScanParts: makes the independently readable parts of a union scan: a range of a log, a lake split, a KV
// store, a merge of lake and changelog, or a lookup. All return batches of schema(). Any thread; it outlives
// the parts and their streams.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "columnar/lake_table.h"
#include "query/scan_request.h"
#include "query/source.h"
#include "tier/table_reader.h"

namespace strom::query {

using Part = std::function<Result<columnar::BatchStream>()>;

// Reads the parts one after another.
Part chain(std::vector<Part> parts);

// The wanted rows of a lake split of a log table. By default, all.
struct LakeRowFilter {
  std::set<int32_t> buckets = {};
  std::optional<int64_t> first_timestamp = std::nullopt;
  std::optional<int64_t> first_offset = std::nullopt;
  std::map<int32_t, int64_t> first_offset_by_bucket = {};  // takes precedence
};

class ScanParts {
 public:
  // kInvalidColumnProjection, kUnknownTableOrBucket, kPartitionSpecInvalid. `cancelled` may be null.
  static Result<std::unique_ptr<ScanParts>> make(const Source& source, ScanRequest request,
                                                 const std::atomic<bool>* cancelled);

  const Source& source() const { return source_; }
  const ScanRequest& request() const { return request_; }
  const tier::TableReader& reader() const { return reader_; }
  const columnar::SchemaPtr& schema() const { return schema_; }
  // Whether the request needs nothing but the table's own columns.
  bool table_columns_only() const;
  // Row TTL writes no changelog, so a lake table keeps rows that its KV store no longer returns.
  bool keeps_expired_rows() const;

  void stop() { stopped_ = true; }
  // kRequestTimeOut after stop() or cancellation.
  Status check_running() const;

  // [from, bucket.end)
  Part log(const tier::SourceBucket& bucket, model::Offset from) const;
  Part split(columnar::Split split, LakeRowFilter filter = {}) const;
  // Sets `end` to the changelog offset that follows the rows.
  Part state(const tier::SourceBucket& bucket, model::Offset* end) const;
  // The splits with the changes in [from, bucket.end) applied. If those changes are gone or exceed
  // Source::merge_bytes, it falls back to state() if that has the splits' rows too, and otherwise merges a
  // share of the keys at a time.
  Part merge(const tier::SourceBucket& bucket, std::vector<columnar::Split> splits, model::Offset from,
             model::Offset* end, bool state_has_rows) const;
  // `keys` are rows of the primary key's columns.
  Part lookup(std::vector<format::RowValue> keys) const;

 private:
  // The keys whose hash is `index` modulo `count`.
  struct KeyShare {
    size_t index = 0;
    size_t count = 1;
  };

  ScanParts(const Source& source, ScanRequest request, std::vector<model::Column> read,
            columnar::SchemaPtr schema, const std::atomic<bool>* cancelled);

  Result<columnar::Batch> project(const columnar::Batch& batch, int32_t bucket) const;
  columnar::BatchStream projected(columnar::BatchStream stream, int32_t bucket) const;
  // [from, bucket.end) as change batches; of the historical partition, only those of the wanted partitions.
  Result<columnar::BatchStream> read_changes(const tier::SourceBucket& bucket, model::Offset from) const;
  Result<columnar::BatchStream> open_merge(const tier::SourceBucket& bucket,
                                           const std::vector<columnar::Split>& splits, model::Offset from,
                                           model::Offset* end, KeyShare share, bool state_has_rows) const;
  Result<columnar::BatchStream> open_halves(const tier::SourceBucket& bucket,
                                            const std::vector<columnar::Split>& splits, model::Offset from,
                                            model::Offset* end, KeyShare share) const;
  static columnar::BatchStream only_share(columnar::BatchStream rows, std::vector<std::string> key,
                                          KeyShare share);
  columnar::SchemaPtr lake_schema(std::vector<std::string> extra) const;

  const Source& source_;
  const ScanRequest request_;
  const std::vector<model::Column> read_;  // from the servers
  const tier::TableReader reader_;
  const columnar::SchemaPtr schema_;
  const std::atomic<bool>* cancelled_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace strom::query
