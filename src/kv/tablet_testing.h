// Support for tests of tablets: a simulated machine with one bucket of a primary-key table, its log and its
// state. Tests only.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/kv_tablet.h"
#include "kv/memory_stores.h"
#include "log/log_testing.h"

namespace strom::kv::testing {

using format::RowValue;
using model::Offset;

// Ids from 1 on; nobody gets one twice.
class CountingIds final : public IdSource {
 public:
  async::Task<Result<IdRange>> reserve_ids(model::TablePath, int32_t column_id, int64_t count) override {
    const IdRange range{column_id, next_, next_ + count};
    next_ = range.end;
    ++calls;
    co_return range;
  }
  int calls = 0;

 private:
  int64_t next_ = 1;
};

// The copy of a state in a directory that a test made with KvTablet::checkpoint().
class CopiedSnapshot final : public SnapshotSource {
 public:
  explicit CopiedSnapshot(async::Disk& disk) : disk_(disk) {}
  async::Task<Result<std::optional<SnapshotExtent>>> newest(model::TableBucket, Offset log_end) override {
    if (!mark || mark->applied > log_end) co_return std::nullopt;
    co_return SnapshotExtent{mark->applied};
  }
  async::Task<Result<std::optional<StateMark>>> restore(model::PhysicalTablePath, model::TableBucket,
                                                        std::string directory, Offset log_end,
                                                        async::StopSource*) override;
  std::string directory;
  std::optional<StateMark> mark;

 private:
  async::Disk& disk_;
};

struct TableSpec {
  model::Schema schema;
  model::Properties properties = {};
  std::vector<std::string> bucket_keys = {};  // none: the primary key
};
std::shared_ptr<Table> make_table(const TableSpec& spec);
// The same table with one more schema, which has these columns.
std::shared_ptr<Table> with_columns(const Table& table, std::vector<model::Column> columns);
// The same table with one more column.
std::shared_ptr<Table> with_column(const Table& table, std::string name, model::DataType type);

// One row of a put; the values of a removed one are those of its key, the others null.
struct PutRow {
  RowValue row;
  bool removed = false;
};

class TabletSite {
 public:
  explicit TabletSite(const TableSpec& spec, uint64_t seed = 1, log::LogConfig config = {});
  ~TabletSite();

  // The error, when the state can't be opened.
  Status open();
  // That the state was opened with.
  Offset first_watermark() const { return std::max(log->start_offset(), log->end_offset() - unsettled); }
  void close();
  void restart();
  // Killed, or after a power loss.
  void crash(async::Crash kind);
  // Its state is lost: the next open() needs the changelog, and a snapshot.
  void lose_state();

  struct BatchOptions {
    model::WriterId writer = model::kNoWriter;
    model::BatchSequence sequence = model::kNoSequence;
    std::optional<model::SchemaId> schema = std::nullopt;  // of the rows; unset: the newest
  };
  Slice batch(const std::vector<PutRow>& rows, BatchOptions options) const;
  Slice batch(const std::vector<PutRow>& rows) const { return batch(rows, {}); }
  Slice key(const RowValue& row) const { return Slice::own(table->keys().encode(row).value()); }
  // Puts, and brings the state to the end of the log.
  Result<PutResult> put(PutRequest request);
  Result<PutResult> put(const std::vector<PutRow>& rows) { return put(PutRequest{.records = batch(rows)}); }

  // Gives the tablet a new schema.
  void alter(std::vector<model::Column> columns);
  // The values of a row that a lookup or scan returned, mapped to the newest schema as the Java client does:
  // by column ID, and only from equal types.
  RowValue values(ByteView stored) const;
  // All rows that a scan shows, by their keys' bytes.
  std::map<std::string, RowValue> rows();
  // Returns the values of each prefix.
  std::vector<std::vector<Slice>> prefix_lookup(std::vector<Slice> prefixes);
  std::optional<RowValue> lookup(const RowValue& key);
  // What a client would find in a snapshot that is taken now.
  struct Snapshot {
    StateMark mark;
    std::vector<Buffer> values;
  };
  Snapshot snapshot();
  int64_t now_ms() const { return site.world.clock().wall_ms(); }
  // "+I(1, a) -U(1, a)": what the changelog says from `from` on. "[]" is a batch without records.
  std::string changelog(Offset from = Offset(0));

  template <class T>
  T run(async::Task<T> task) {
    return site.run(std::move(task));
  }

  log::testing::SimSite site;
  std::shared_ptr<Table> table;
  bool misses_cache = false;
  bool is_full = false;
  std::optional<int32_t> full_after;  // The stores take so many more writes.
  // So many offsets at the end of the log lie above the watermark when the state is opened.
  int64_t unsettled = 0;
  CountingIds ids;
  BufferBudget buffers;
  RowCache row_cache{8'000};  // little, so that it overflows
  std::unique_ptr<Stores> stores;
  std::unique_ptr<CopiedSnapshot> snapshots;
  std::unique_ptr<log::Log> log;
  std::shared_ptr<KvTablet> tablet;

 private:
  void boot();
  std::string directory() const;
};

// "1, a, null"
std::string text_of(const RowValue& row);

// A record of the changelog.
struct LoggedChange {
  Offset offset;
  format::ChangeType type = format::ChangeType::kInsert;
  RowValue row;
  model::SchemaId schema;
  model::Timestamp commit_time;
};
// All from `from` on; the log format is ARROW. `end_of_batch`, if given, is called behind each batch.
std::vector<LoggedChange> read_log(TabletSite& site, Offset from = Offset(0),
                                   const std::function<void(Offset, int32_t records)>& end_of_batch = {});

}  // namespace strom::kv::testing
