#include "ingest/table_mirror/bucket_copy.h"

#include "client/admin.h"
#include "client/kv_scanner.h"
#include "client/kv_snapshots.h"
#include "client/remote_storage.h"
#include "ingest/table_mirror/rocks_snapshot.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

using CopiedRows = Result<std::vector<format::RowValue>>;

constexpr int32_t kCopyPageBytes = 512 << 10;
constexpr uint64_t kSnapshotRangeBytes = 4 << 20;
constexpr Millis kCopyPollWait{50};

class ScannedBucket final : public BucketCopy {
 public:
  ScannedBucket(SourceCluster& source, model::TableBucket bucket, model::PhysicalTablePath path,
                model::SchemaId schema, std::unique_ptr<client::KvScanner> scanner)
      : source_(source),
        bucket_(bucket),
        path_(std::move(path)),
        schema_(schema),
        scanner_(std::move(scanner)) {}

  Task<CopiedRows> next() override {
    if (scanner_->table().table_id != bucket_.table || scanner_->table().schema_id != schema_)
      co_return columns_changed();
    const auto pages = STROM_CO_TRY(
        from_source(co_await scanner_->poll(async::Deadline::after(source_.worker().loop(), kCopyPollWait))));
    std::vector<format::RowValue> rows;
    for (const client::KvRows& page : pages) {
      if (page.bucket() != bucket_)
        co_return source_error(make_error(ErrorCode::kNetwork, "{} was recreated", path_));
      if (page.mappings().rbegin()->first > schema_) co_return columns_changed();
      std::vector<format::RowValue> some = STROM_CO_TRY(from_source(page.decode()));
      std::ranges::move(some, std::back_inserter(rows));
    }
    if (scanner_->finished()) log_end_ = STROM_CO_TRY(co_await find_log_end());
    co_return rows;
  }
  bool finished() const override { return log_end_.has_value(); }
  model::Offset log_end() const override { return log_end_.value(); }
  Task<void> close() override { return scanner_->close(); }

 private:
  // The scan of a dropped partition ends without an error, and without an offset.
  Task<Result<model::Offset>> find_log_end() {
    if (const auto offset = scanner_->log_offset(bucket_)) co_return *offset;
    client::Admin admin(source_.connection());
    const auto ends = STROM_CO_TRY(
        from_source(co_await admin.offsets(path_, client::Position::latest(), source_.deadline())));
    const auto placement =
        STROM_CO_TRY(from_source(co_await admin.placement(path_, bucket_.table, source_.deadline())));
    if (placement->partition != bucket_.partition || bucket_.bucket.value >= std::ssize(ends))
      co_return source_error(make_error(ErrorCode::kNetwork, "{} was recreated", path_));
    co_return ends[static_cast<size_t>(bucket_.bucket.value)];
  }

  SourceCluster& source_;
  model::TableBucket bucket_;
  model::PhysicalTablePath path_;
  model::SchemaId schema_;
  std::unique_ptr<client::KvScanner> scanner_;
  std::optional<model::Offset> log_end_;
};

// A lease would change the source, so this takes none. If the files vanish, the next copy reads a newer
// snapshot.
class SnapshotBucket final : public BucketCopy {
 public:
  SnapshotBucket(SourceCluster& source, const model::TableInfo& table, model::Offset log_end,
                 std::vector<client::KvSnapshotFile> files)
      : source_(source),
        storage_(source.connection()),
        rows_(source.connection(), table, table.schema.columns()),
        schema_(table.schema_id),
        log_end_(log_end),
        files_(std::move(files)) {}

  Task<CopiedRows> next() override {
    std::vector<format::RowValue> rows;
    if (directory_ == nullptr) {
      directory_ = STROM_CO_TRY(co_await source_.calls().run(
          [this] { return SnapshotDirectory::create(source_.worker().pipeline().id); }));
    }
    if (!files_.empty()) {
      STROM_CO_TRY(co_await download_some());
      co_return rows;
    }
    const auto values = STROM_CO_TRY(
        from_source(co_await source_.calls().run([this] { return directory_->read(kCopyPageBytes); })));
    finished_ = values.empty();
    for (const Buffer& bytes : values) {
      const format::KvValue value = STROM_CO_TRY(from_source(format::KvValue::parse(bytes)));
      if (value.schema > schema_) co_return columns_changed();
      if (!rows_.knows(value.schema))
        STROM_CO_TRY(from_source(co_await rows_.learn(value.schema, source_.deadline())));
      rows.push_back(STROM_CO_TRY(from_source(client::read_row(*rows_.mappings(), value))).value());
    }
    co_return rows;
  }
  bool finished() const override { return finished_; }
  model::Offset log_end() const override { return log_end_; }
  Task<void> close() override {
    (void)co_await source_.calls().run([this] {
      directory_.reset();
      return Status();
    });
  }

 private:
  Task<Status> download_some() {
    const client::KvSnapshotFile& file = files_.back();
    const Buffer bytes = STROM_CO_TRY(from_source(
        co_await storage_.read_range(file.uri, downloaded_, kSnapshotRangeBytes, source_.deadline())));
    STROM_CO_TRY(co_await source_.calls().run([&] { return directory_->append(file.name, bytes); }));
    downloaded_ = bytes.size() < kSnapshotRangeBytes ? 0 : downloaded_ + bytes.size();
    if (downloaded_ == 0) files_.pop_back();
    co_return Status();
  }

  SourceCluster& source_;
  client::RemoteStorage storage_;
  client::StoredRows rows_;
  model::SchemaId schema_;
  model::Offset log_end_;
  std::vector<client::KvSnapshotFile> files_;  // that are not complete yet
  uint64_t downloaded_ = 0;                    // of the last of them
  std::unique_ptr<SnapshotDirectory> directory_;
  bool finished_ = false;
};

}  // namespace

Error columns_changed() { return {kColumnsChanged, "the source's columns are changing"}; }

Task<Result<std::unique_ptr<BucketCopy>>> BucketCopy::open(SourceCluster& source,
                                                           const model::TableInfo& table,
                                                           const SourcePartition& partition, size_t bucket) {
  const model::TableBucket id = partition.bucket(table.table_id, bucket);
  client::Connection& connection = source.connection();
  if (source.can_scan()) {
    client::KvScanOptions options{.buckets = {id.bucket},
                                  .partitions = partition.spec,
                                  .page_bytes = kCopyPageBytes,
                                  .at_once = 1,
                                  .patience = std::chrono::seconds(10)};
    auto scanner = STROM_CO_TRY(from_source(
        co_await client::KvScanner::open(connection, table.path, std::move(options), source.deadline())));
    co_return std::unique_ptr<BucketCopy>(
        std::make_unique<ScannedBucket>(source, id, partition.path, table.schema_id, std::move(scanner)));
  }
  const auto snapshots = STROM_CO_TRY(
      from_source(co_await client::latest_kv_snapshots(connection, partition.path, source.deadline())));
  const auto latest = snapshots.find(id);
  if (latest == snapshots.end())
    co_return source_error(
        make_error(ErrorCode::kNetwork, "bucket {} of {} has no KV snapshot", bucket, partition.path));
  auto files = STROM_CO_TRY(
      from_source(co_await client::kv_snapshot_files(connection, id, latest->second.id, source.deadline())));
  co_return std::unique_ptr<BucketCopy>(
      std::make_unique<SnapshotBucket>(source, table, latest->second.log_offset, std::move(files)));
}

Task<Result<std::vector<model::Offset>>> snapshot_offsets(SourceCluster& source,
                                                          const model::TableInfo& table,
                                                          const SourcePartition& partition) {
  std::vector<model::Offset> offsets(partition.offsets.size(), model::Offset(0));
  const auto is_complete = [](const client::BucketOffsets& log) { return log.start.value <= 0; };
  if (std::ranges::all_of(partition.offsets, is_complete)) co_return offsets;
  const auto snapshots = STROM_CO_TRY(from_source(
      co_await client::latest_kv_snapshots(source.connection(), partition.path, source.deadline())));
  for (size_t i = 0; i < offsets.size(); ++i) {
    if (is_complete(partition.offsets[i])) continue;
    const auto latest = snapshots.find(partition.bucket(table.table_id, i));
    if (latest == snapshots.end() || latest->second.log_offset < partition.offsets[i].start) {
      co_return make_error(
          ErrorCode::kInvalidTable,
          "the source cannot scan bucket {} of {}, its changelog starts at offset {}, and no KV "
          "snapshot reaches there; wait for its next snapshot, or migrate the cluster in place "
          "with `strom migrate`",
          i, partition.path, partition.offsets[i].start);
    }
    offsets[i] = latest->second.log_offset;
  }
  co_return offsets;
}

}  // namespace strom::ingest::table_mirror
