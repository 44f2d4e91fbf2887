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
#include "scan/key_lookup.h"
#include "scan/scan_request.h"
#include "scan/source.h"
#include "scan/split_parts.h"
#include "tier/table_reader.h"

namespace strom::scan {

class ChangelogTail;
struct IndexMatch;
struct TailRange;
struct TailView;

// The columns that identify a row within its bucket; none for a log table.
std::vector<std::string> bucket_local_key(const model::TableInfo& table);

// Reads the parts one after another.
Part chain(std::vector<Part> parts);

// The wanted rows of a lake split of a log table. By default, all.
struct LakeRowFilter {
  std::set<int32_t> buckets = {};
  std::optional<int64_t> first_timestamp = std::nullopt;
  std::optional<int64_t> first_offset = std::nullopt;
  std::map<int32_t, int64_t> first_offset_by_bucket = {};  // takes precedence
  std::map<int32_t, int64_t> end_offset_by_bucket = {};    // of the buckets whose rows go past the cut

  bool keeps_all_rows() const {
    return buckets.empty() && !first_timestamp && !first_offset && first_offset_by_bucket.empty() &&
           end_offset_by_bucket.empty();
  }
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
  Part split(const columnar::Split& split, const LakeRowFilter& filter = {}) const;
  // The same rows as parts that can be read in parallel.
  std::vector<Part> divided_split(const columnar::Split& split, const LakeRowFilter& filter = {}) const;
  // With a cut, the rows are those at the bucket's end. Otherwise it sets `end`, unless that is null, to the
  // changelog offset that follows them.
  Part state(const tier::SourceBucket& bucket, model::Offset* end) const;
  // The splits with the changes in [from, bucket.end) applied. If those changes are gone or exceed
  // Source::merge_bytes, it falls back to state() if that has the splits' rows too, and otherwise merges a
  // share of the keys at a time.
  Part merge(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits, model::Offset from,
             model::Offset* end, bool state_has_rows) const;
  // The same rows as parts that can be read in parallel. They share the changes, which stay in memory from
  // the first part to the last.
  std::vector<Part> merge_parts(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits,
                                model::Offset from, model::Offset* end, bool state_has_rows) const;
  // The rows of a primary-key bucket's split that has no changelog tail.
  std::vector<Part> current_parts(const columnar::Split& split) const;
  // For a request without columns: as many rows as the bucket has at its end, by SourceBucket::rows. It reads
  // `fallback` if the changelog in between is gone.
  Part count(const tier::SourceBucket& bucket, Part fallback) const;
  // `keys` are rows of the primary key's columns, and only `buckets` can have them.
  Part lookup(std::vector<format::RowValue> keys, std::vector<tier::SourceBucket> buckets) const;
  // The stream loses the cut rather than return records from after a loss that the bucket accepts meanwhile.
  columnar::BatchStream without_loss(const tier::SourceBucket& bucket, columnar::BatchStream records) const;
  // Whether a read of a log has failed because its records are gone, and not because the cut is lost.
  bool is_past_retention(ErrorCode code) const;
  // The rows of these buckets that match.
  Part index_lookup(const IndexMatch& match, const std::vector<tier::SourceBucket>& buckets) const;

 private:
  Status check_no_loss(const tier::SourceBucket& bucket) const;
  // The keys whose hash is `index` modulo `count`.
  struct KeyShare {
    size_t index = 0;
    size_t count = 1;
  };

  ScanParts(const Source& source, ScanRequest request, std::vector<model::Column> read,
            columnar::SchemaPtr schema, const std::atomic<bool>* cancelled);

  Result<columnar::BatchStream> found_rows(FoundRows found, const std::vector<tier::SourceBucket>& buckets,
                                           bool is_only_read) const;
  Result<columnar::Batch> project(const columnar::Batch& batch, int32_t bucket) const;
  columnar::BatchStream projected(columnar::BatchStream stream, int32_t bucket) const;
  // [from, bucket.end) as change batches; of the historical partition, only those of the wanted partitions.
  Result<columnar::BatchStream> read_changes(const tier::SourceBucket& bucket, model::Offset from) const;
  // Null if the changes exceed Source::merge_bytes, or if they are gone and `may_be_gone`.
  Result<std::shared_ptr<const ChangelogTail>> load_tail(const tier::SourceBucket& bucket,
                                                         const std::vector<std::string>& key,
                                                         model::Offset from, KeyShare share,
                                                         bool may_be_gone) const;
  // If load_tail() returns null, the last part reads `fallback` and the others are empty.
  std::vector<Part> share_parts(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits,
                                model::Offset from, KeyShare share, bool may_be_gone, Part fallback) const;
  // Parts that hide rows by position, or else read those of `by_key`.
  std::vector<Part> by_position(const std::vector<columnar::Split>& splits,
                                const std::optional<TailRange>& tail, std::vector<Part> by_key) const;
  Part tail_rows(const TailRange& tail, TailView view) const;
  Part halves(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits,
              model::Offset from, KeyShare share) const;
  static columnar::BatchStream only_share(columnar::BatchStream rows, std::vector<std::string> key,
                                          KeyShare share);
  // `extra` are columns that are needed besides the key and the wanted ones.
  SplitRead split_read(std::vector<std::string> key, std::vector<std::string> extra) const;

  const Source& source_;
  const ScanRequest request_;
  const std::vector<model::Column> read_;  // from the servers
  tier::TableReader reader_;
  const columnar::SchemaPtr schema_;
  const std::vector<columnar::ColumnRange> ranges_;
  const std::atomic<bool>* cancelled_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace strom::scan
