// Cut: the one offset per bucket at which a statement, or a REPEATABLE READ transaction, reads (ANS-1). The
// first use of a table or bucket fixes its facts, and later scans must agree with them. Servers hold nothing.
// Any thread. Design: docs/decisions/0116-statement-cuts.md.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "columnar/batch.h"
#include "model/lake_lineage.h"
#include "model/table_info.h"
#include "scan/source.h"

namespace strom::scan {

class Cut {
 public:
  enum class Fact : char {
    kTime = '@',  // when the first statement of a transaction began; it has no subject
    // The number of a pipeline's cut. Its subject is the pipeline's ID, or empty if the coordinator was
    // unavailable.
    kCommit = 'c',
    // The subject of these is a table's name.
    kIsAtCommit = 'a',  // 1 if its buckets end at that cut, and otherwise 0
    kTableId = 't',
    kSchemaId = 's',
    kPartitionCount = 'n',
    kRemovalTime = 'r',  // of the last erasure in its lake
    kPurgeTime = 'u',
    kRefillTime = 'o',
    kLakeSnapshot = 'l',  // which `$lake` reads
    kAwaited = 'f',  // It has reached after(). Its subject is the table's name and a checksum of that text.
    kPartitionId = 'p',  // Its subject is the table's name, a slash and the partition's name.
    // The subject of these is a bucket.
    kStart = 'b',
    kEnd = 'e',
    kLossEpoch = 'x',
    // It replaces kEnd if a KV store was read later, and its changelog cannot be undone. It is negative if
    // the offset of that read is unknown.
    kStoreEnd = 'w',
  };
  // A transaction keeps these between its statements. Only this class reads the keys.
  using Facts = std::map<std::string, int64_t>;
  using Rows = std::shared_ptr<const std::vector<columnar::Batch>>;

  // What the scans of one statement share about a table.
  struct TableUse {
    std::mutex listing;  // It is held from listing the buckets until they are fixed, and guards the next two.
    std::optional<std::optional<model::LakeRecord>> snapshot;
    std::optional<Error> unavailable;                  // A listing has waited in vain, so the others do not.
    std::atomic<int64_t> first_listed_ns = INT64_MAX;  // by the monotonic clock
    std::atomic<int> scans = 0;
    std::atomic<bool> is_named_once = false;
    std::atomic<bool> reads_changelog = false;
    std::atomic<bool> shares_rows = false;  // The first read of each KV store is kept for the other scans.
    std::string warning;                    // Cut::warn() keeps the first one here, under the cut's mutex.
    std::atomic<bool> has_warned = false;
    std::atomic<bool> has_pipeline_warning = false;  // The user knows that it may differ from its source.
    std::mutex loading;                              // It guards the two members below.
    std::map<model::TableBucket, Rows> rows;         // They are null if they do not fit.
    size_t row_bytes = 0;
  };

  Cut() = default;
  // For a statement of a transaction. Unless it is the first, a bucket's first use takes its offset at the
  // time that the first has fixed, or else at `past_ms`.
  Cut(Facts inherited, std::optional<int64_t> past_ms, int64_t now_ms);

  bool is_transaction() const { return is_transaction_; }
  std::optional<int64_t> past_ms() const { return past_ms_; }
  // The commits that the pipelines' cuts must include; see model::parse_awaited_commits(). Set it before any
  // scan.
  const std::string& after() const { return after_; }
  void set_after(std::string after) { after_ = std::move(after); }
  bool is_at_commit(const model::TablePath& table) const {
    return find(Fact::kIsAtCommit, table.to_string()) == 1;
  }

  // Returns the fact's value, which becomes `value` if it has none.
  int64_t fix(Fact fact, std::string_view subject, int64_t value);
  std::optional<int64_t> find(Fact fact, std::string_view subject) const;
  // Whether an earlier statement has fixed it.
  bool is_inherited(Fact fact, std::string_view subject) const;
  // Returns the rest of each subject that starts with `prefix`.
  std::vector<std::string> subjects(Fact fact, std::string_view prefix) const;
  // Lets the only scan of a table start over, while it has returned no row. Not in a transaction.
  void forget(const model::TableInfo& table);
  // Returns the facts that were fixed since the last call.
  Facts take_additions();

  TableUse& use_of(const model::TablePath& table);

  // Returns the error of a scan that cannot be brought to the cut. The statement may start over.
  Error lose(const model::TablePath& table, std::string_view reason);
  void mark_lost() { is_lost_ = true; }
  bool is_lost() const { return is_lost_; }
  // It follows lose() if a row may have a scale or a label that the statement's logical types lack.
  void mark_changed_types() { has_changed_types_ = true; }
  bool has_changed_types() const { return has_changed_types_; }
  bool take_changed_types() { return has_changed_types_.exchange(false); }
  // Gives a table's first warning once. If `source` shows none, as while a query is only planned, a later
  // call gives it, for which `text` may be empty.
  void warn(const Source& source, const model::TablePath& table, std::string text = {});
  // For a table that can have no cut. A statement goes on with a warning, and a transaction loses its cut.
  Status read_without(const Source& source, const model::TablePath& table, std::string_view reason);

 private:
  const Facts inherited_;
  std::optional<int64_t> past_ms_;
  std::string after_;
  const bool is_transaction_ = false;
  std::atomic<bool> is_lost_ = false;
  std::atomic<bool> has_changed_types_ = false;
  mutable std::mutex mutex_;
  Facts own_;
  Facts additions_;
  std::map<model::TablePath, TableUse> uses_;
};

inline std::string subject_of(const model::TableBucket& bucket) { return fmt::format("{}", bucket); }

}  // namespace strom::scan
