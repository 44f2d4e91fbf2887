// Catalog, LakeTable and Transaction: what the tiering worker and the union scan need from a table format.
// Calls block. The invariants LAKE-n are listed in src/tier/README.md. Implementations: iceberg, paimon.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "columnar/batch.h"
#include "lake/evolution.h"
#include "lake/expired_rows.h"
#include "lake/snapshot_summary.h"
#include "lake/tiering_snapshot.h"
#include "model/table_info.h"

namespace strom::lake {
class Store;
class TableCopies;
struct RowScope;
}  // namespace strom::lake

namespace strom::columnar {

// A bucket of the server's table.
struct LakeBucket {
  std::vector<format::Value> partition;  // typed values in the order of the partition keys; never null
  int32_t bucket = 0;
  int32_t bucket_count = 0;  // of the partition; 0: that of the lake table
  // Whether earlier rounds have tiered this very bucket, and not only an earlier partition of its name.
  bool is_continued = false;
};

enum class WriteMode : uint8_t {
  kChanges,   // the log or changelog, in offset order
  kBackfill,  // primary-key tables: inserts with distinct keys, which replace earlier rows with those keys
  kReplace,   // the same, and all earlier rows of the bucket are deleted, even if nothing is written
};

// Writes one bucket's share of a transaction. One thread at a time.
class BucketWriter {
 public:
  virtual ~BucketWriter() = default;
  // `changes` is a change batch (batch.h) of the table's schema and is not empty. For a log table it is a
  // few megabytes. For a primary-key table it is as large as memory allows, so that it can be sorted and
  // written at once; later calls override earlier ones.
  virtual Status write(const Batch& changes) = 0;
  // Adds the files to the transaction.
  virtual Status finish() = 0;
};

// One snapshot in the making. Destroying it deletes its files unless a commit succeeded or may have (LAKE-4).
class Transaction {
 public:
  virtual ~Transaction() = default;
  // At most once per bucket. Any thread; writers of different buckets run concurrently.
  virtual Result<std::unique_ptr<BucketWriter>> write_bucket(const LakeBucket& bucket, WriteMode mode) = 0;
  // Makes the commit remove every file that was live at the refresh(), so that all buckets start empty. Call
  // it before write_bucket(). The commit is then fenced by any other commit.
  virtual Status remove_all() = 0;
  // Declares that all changes come from this FULL changelog, of a KV store that has never lost or expired a
  // key. If that held for all earlier commits, no insert replaces a row, and this commit gets
  // lake::kChangelogProperty. Call it before write_bucket(). Once all writers have finished, an empty name
  // withdraws the declaration.
  virtual void set_changelog(std::string name) = 0;
  // Gives the commit lake::kSourcePositionProperty, which compactions keep. Call it once all writers have
  // finished.
  virtual void set_source_position(const std::string& /*position*/) {}
  // Whether it has so many files that the round should end at the next opportunity. Any thread.
  virtual bool is_full() const { return false; }
  // Commits one snapshot, even an empty one, with the property `fluss-offsets`, and returns its ID. Retries
  // after commits of other engines. kFencedTieringEpoch if, since the refresh() that this transaction is
  // based on, another tiering snapshot was committed (LAKE-2), the lake table was rolled back, replaced or
  // given another owner, or another engine changed files or primary-key buckets that it depends on.
  virtual Result<int64_t> commit(const std::string& offsets_path) = 0;
};

// A condition that every wanted row meets: min <= column <= max, where a null bound is open, and the column
// is not null. Values are those of format/row/value.h for the column's type.
struct ColumnRange {
  std::string column;
  format::Value min;
  format::Value max;
};

struct FileRead;
struct PendingRemoval;
struct RowRemoval;
struct SplitFiles;

// A part of a snapshot that can be read on its own. Splits of a primary-key table have disjoint keys, and
// their rows are merged: one row per key, deletes applied.
struct Split {
  std::vector<format::Value> partition;
  int32_t bucket = -1;  // the server's bucket; -1 if the split mixes buckets, which only log tables do
  int64_t rows = 0;     // an upper bound
  // Any thread, while the table lives. `schema` names columns of the table, or none, and optionally the
  // bucket, offset and timestamp columns, which are null if the lake table lacks them.
  std::function<Result<BatchStream>(const SchemaPtr& schema)> open;
  int32_t bucket_count = 0;  // that its rows were hashed with; 0 if the format does not record it
  std::shared_ptr<const SplitFiles> files = nullptr;  // the same rows; null if only open() can read them
  // Set if the splits of this bucket of a log table may be out of offset order. No row has a lower offset.
  std::optional<int64_t> unordered_from = std::nullopt;
  // Lists what reading it fetches, in order (scan_prefetcher.h). It is set only for queries of a lake on S3.
  std::function<std::vector<FileRead>()> reads = nullptr;
};

// Returns the server's name of the partition with these values.
using PartitionNamer = std::function<Result<std::string>(const std::vector<format::Value>&)>;

// One thread at a time. It reads nothing but its metadata until asked.
class LakeTable {
 public:
  virtual ~LakeTable() = default;

  // Reloads the metadata. Returns the newest snapshot that a tiering service committed with offsets and from
  // which the current snapshot provably descends. If it is not the current one, another engine may have
  // expired it; it then cannot be read, but a commit can continue from its offsets. An idle round of
  // refresh(), pin() and expire() makes two requests.
  virtual Result<std::optional<lake::TieringSnapshot>> refresh() = 0;
  // As of the last refresh().
  virtual lake::LakeHead head() const = 0;
  // The rows of the current snapshot as of the last refresh(), without I/O; nullopt if it does not record
  // them. Versions of a key that no compaction has merged yet may count separately.
  virtual std::optional<int64_t> row_count() const = 0;
  // An estimate of the memory that this object holds between calls.
  virtual size_t cached_bytes() const = 0;
  // Reads a snapshot, whether or not the current one descends from it. Returns nullopt if it is gone or
  // is not a tiering snapshot.
  virtual Result<std::optional<lake::TieringSnapshot>> tiering_snapshot(int64_t id) = 0;
  // Visits the current snapshot as of the last refresh() and its retained ancestors, newest first, until
  // `visit` returns false.
  virtual Status visit_history(const std::function<bool(lake::SnapshotSummary)>& visit) = 0;
  // Whether the table's columns have evolved since the tiering snapshot. Engines that read a snapshot by its
  // ID see the columns that it was committed with.
  virtual Result<bool> evolved_since_snapshot() = 0;
  // As of the last refresh(), without I/O. kInvalidTable, naming the column, if another engine has dropped,
  // renamed or retyped a column of the table or a field nested in one, or if the lake table has a newer
  // schema of the table than the server. An older schema passes.
  virtual Status check_columns() = 0;
  // As of the last refresh(), without I/O: whether it has the bucket, offset and timestamp columns. Fluss 1.0
  // creates tables without them.
  virtual bool has_system_columns() const { return true; }

  // Sets the stamp of the transactions that begin later.
  virtual void set_owner(std::string owner) = 0;
  // As of the last refresh(), without I/O: the lake::kChangelogProperty of the current snapshot, or else
  // empty.
  virtual std::string changelog() const = 0;
  // Lets later transactions use the cache, or later plans if the table was opened for queries.
  virtual void set_row_scope(const lake::RowScope& scope) = 0;
  // Sets how many buckets compact() may rewrite at a time. The default is 1.
  virtual void set_threads(size_t threads) = 0;
  // Removes the table's only snapshot if lake::is_stale_commit() holds for it, and returns whether it did.
  // Call refresh() afterwards.
  virtual Result<bool> discard_stale_commit() = 0;

  // Based on the last refresh(). kInvalidTable with reason and remedy if the lake table's columns, layout or
  // options do not allow writing the server's table.
  virtual Result<std::unique_ptr<Transaction>> begin() = 0;
  // Rewrites files by the compaction policy, starting no further rewrite once `stop` returns true. Returns
  // the transaction to commit, or null if nothing is due. Based on the last refresh(); memory is bounded.
  virtual Result<std::unique_ptr<Transaction>> compact(const std::function<bool()>& stop) = 0;
  // Like compact(), but removes the files that are past `table.datalake.partition-retention`.
  virtual Result<std::unique_ptr<Transaction>> expire_partitions(const PartitionNamer& /*name_of*/) {
    return std::unique_ptr<Transaction>();
  }
  // What such transactions have removed, as of the last refresh() and without I/O.
  virtual lake::ExpiredRows expired_rows() const { return {}; }

  // Drops or rewrites the files that have matching rows (row_removal.h). No version of a removed key stays in
  // a file. There is always a transaction: after its commit, earlier snapshots expire by their age alone.
  // It can then write the buckets of the partitions with Scope::kAll.
  // Based on the last refresh(); memory is bounded. kInvalidTable if such a file cannot be rewritten.
  virtual Result<PendingRemoval> remove_rows(const RowRemoval& removal) = 0;

  // Protects the registered snapshot from other engines' expiry (LAKE-7); nullopt removes the protection.
  // Call it in every round, after refresh(): it renews the protection when that is due.
  virtual Status pin(std::optional<int64_t> snapshot) = 0;
  // Expires snapshots by the table's retention options, never `registered` or a later one, and deletes the
  // files that only they reference. Cheap when nothing is due.
  virtual Status expire(int64_t registered) = 0;
  // Deletes unreferenced files that a Strom worker wrote before this time.
  virtual Status remove_orphans(int64_t older_than_ms) = 0;

  // The splits of a snapshot, without those that `ranges` rule out; the others may hold any rows. For a
  // primary-key table, a range never hides a row's newer version and reveals an older one. Splits of one
  // bucket of a log table are in offset order, or else see offset_order.h. kLakeSnapshotNotExist if the
  // snapshot has expired.
  virtual Result<std::vector<Split>> plan(int64_t snapshot, const std::vector<ColumnRange>& ranges) = 0;
  // All splits of a snapshot. kLakeSnapshotNotExist if the snapshot or any of its files is gone.
  virtual Result<std::vector<Split>> plan_verified(int64_t snapshot) = 0;
  // The splits of the tiering snapshot whose offsets file has this name, even if a rollback took it off the
  // main branch. kLakeSnapshotNotExist if the snapshot or any of its files is gone.
  virtual Result<std::vector<Split>> plan_detached(const std::string& offsets_file_name) = 0;
};

// A `path` is the table's name in the catalog: model::lake_path().
class DroppedTables;

struct LakeOwnership {
  std::string owner;  // It is empty before the first round, and under Fluss's Flink job.
  bool has_snapshots = false;
  std::string offsets_path = {};  // of the newest tiering snapshot, if there is one
};

class Catalog {
 public:
  virtual ~Catalog() = default;
  // Creates the database too. An existing table is accepted if it is compatible and, unless `allow_data`,
  // has no snapshot; else kLakeTableAlreadyExist. Without `allow_data` it loses its owner and its column map,
  // which fences the previous table's worker. kInvalidTable or kInvalidConfig if the format cannot hold the
  // table.
  virtual Status create_table(const model::TablePath& path, const model::TableDescriptor& descriptor,
                              bool allow_data) = 0;
  // Returns the error of create_table() without `allow_data`, as far as reading the catalog can tell.
  virtual Status check_new_table(const model::TablePath& path, const model::TableDescriptor& descriptor) = 0;
  // Deletes the table and its files if it exists, and if `is_own` accepts its owner, which may be empty. A
  // repeated call completes an interrupted one.
  virtual Status purge_table(const model::TablePath& path,
                             const std::function<bool(const std::string&)>& is_own) = 0;
  // Nullopt if the table does not exist. It works for any part of a table that a move or a purge has left.
  virtual Result<std::optional<LakeOwnership>> ownership(const model::TablePath& path) = 0;
  // The catalog outlives these results.
  virtual std::unique_ptr<DroppedTables> dropped_tables() = 0;
  // Returns a view whose tables other engines cannot read until DroppedTables::publish(), with this key. Use
  // it only for a name that has no table.
  virtual std::unique_ptr<Catalog> staged(const std::string& key) = 0;
  virtual std::unique_ptr<lake::TableCopies> copies() = 0;
  // Applies added columns and changed properties. Idempotent.
  virtual Status alter_table(const model::TablePath& path, const model::TableDescriptor& previous,
                             const model::TableDescriptor& descriptor) = 0;
  // Changes the columns and the column map in one commit, or nothing. Idempotent. kTableNotExist;
  // kInvalidTable with the reason.
  virtual Status evolve_table(const model::TablePath& path, const lake::Evolution& evolution) = 0;
  // kTableNotExist. The catalog outlives the table.
  virtual Result<std::unique_ptr<LakeTable>> open_table(const model::TableInfo& table) = 0;
  // Opens a table that is only read, through the store that `wrap` returns for the table's own. It may leave
  // kTableNotExist to refresh(), which must come first, and plans from the metadata of the last refresh().
  using StoreWrapper = std::function<lake::Store&(lake::Store&)>;
  virtual Result<std::unique_ptr<LakeTable>> open_for_queries(const model::TableInfo& table,
                                                              const StoreWrapper& /*wrap*/) {
    return open_table(table);
  }
};

}  // namespace strom::columnar
