// Each key of a primary-key bucket gets the newest row that exists. The KV store has it, unless the lake is
// newer; then come the changelog, the registered snapshot and the lake. A key leaves the lake only with
// evidence that it was deleted.
#include <algorithm>
#include <unordered_map>

#include <arrow/record_batch.h>

#include "columnar/keys.h"
#include "tier/repair/partition.h"

namespace strom::tier {

using columnar::Batch;
using model::Offset;

namespace {

struct KeyHistory {
  uint64_t lake_hash = 0;
  int64_t lake_offset = -1;
  int64_t lake_timestamp = -1;
  int64_t last_offset = -1;  // of its last change in the changelog, if that has one
  int64_t last_timestamp = -1;
  bool in_lake = false;
  bool in_snapshot = false;
  bool is_as_registered = false;  // the lake has the registered snapshot's row
  bool is_decided = false;
  bool lake_wins = false;
};

// One row of a source, with what is known about its key.
struct KeyedRow {
  KeyHistory& key;
  uint64_t hash;
  int64_t offset;
  int64_t timestamp;
  format::ChangeType change;

  bool differs() const { return !key.in_lake || key.lake_hash != hash; }
};

class KeyedComparison {
 public:
  // `log` is the live bucket, or the historical partition's, or null.
  KeyedComparison(PartitionSources& partition, int32_t bucket, const SourceBucket* log)
      : partition_(partition),
        how_(partition.how),
        found_(partition.found),
        bucket_(bucket),
        log_(log),
        has_state_(log != nullptr && !log->is_historical()),
        is_lake_newer_(log != nullptr ? partition.is_lake_newer(*log) : is_ahead()),
        registered_(log != nullptr ? partition.registered(*log).value_or(Offset(0)) : Offset(0)),
        end_(log != nullptr ? log->end : Offset(0)),
        expectation_(how_.table, partition.with_offsets,
                     has_state_ && how_.record.offsets_error.empty() ? registered_.value : INT64_MAX,
                     how_.clock.wall_ms()) {}

  Status run() {
    STROM_TRY(partition_.read(partition_.current, bucket_, visiting(&KeyedComparison::note_lake_row)));
    // Earlier releases did not number their commits, so only the rows tell a restore from a rollback.
    if (how_.lineage == model::LakeLineage::kDiverged && lake_end_ <= registered_ && registered_ <= end_)
      is_lake_newer_ = false;
    if (partition_.snapshot)
      STROM_TRY(
          partition_.read(*partition_.snapshot, bucket_, visiting(&KeyedComparison::note_snapshot_row)));
    if (log_ != nullptr) STROM_TRY(take_from_servers());
    if (partition_.snapshot && !is_ahead()) {
      STROM_TRY(partition_.read(*partition_.snapshot, bucket_,
                                writing(&KeyedComparison::wants_snapshot_row, found_.from_snapshot)));
    }
    STROM_TRY(
        partition_.read(partition_.current, bucket_, [this](const Batch& rows) { return settle(rows); }));
    STROM_TRY(expectation_.check_still_valid(state_read_ms_));
    STROM_TRY(partition_.finish_writes());
    if (has_state_) conclude();
    return {};
  }

 private:
  using Rule = bool (KeyedComparison::*)(const KeyedRow&);

  bool is_ahead() const { return how_.lineage == model::LakeLineage::kAhead; }

  Result<Batch> select(const Batch& rows, Rule rule) {
    const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*rows, how_.table.schema.primary_key()));
    const std::vector<uint64_t> hashes = STROM_TRY(content_hashes(how_.table, *rows));
    const RowPlaces places(*rows);
    return rows_where(rows, [&](size_t row) {
      return (this->*rule)({keys_[std::string(keys[row])], hashes[row], places.offsets[row],
                            places.timestamps[row], static_cast<format::ChangeType>(places.changes[row])});
    });
  }

  RowConsumer visiting(Rule rule) {
    return [this, rule](const Batch& rows) -> Status {
      STROM_TRY(select(rows, rule));
      return {};
    };
  }

  RowConsumer writing(Rule rule, int64_t& count) {
    return [this, rule, &count](const Batch& rows) -> Status {
      STROM_TRY(how_.keep_going());
      count += STROM_TRY(partition_.write(STROM_TRY(select(rows, rule))));
      return {};
    };
  }

  bool note_lake_row(const KeyedRow& row) {
    row.key = {row.hash, row.offset, row.timestamp};
    row.key.in_lake = true;
    if (row.offset < INT64_MAX) lake_end_ = std::max(lake_end_, Offset(row.offset + 1));
    return false;
  }

  bool note_snapshot_row(const KeyedRow& row) {
    row.key.in_snapshot = true;
    row.key.is_as_registered = !row.differs();
    return false;
  }

  bool note_change(const KeyedRow& row) {
    if (row.change == format::ChangeType::kUpdateBefore) return false;
    row.key.last_offset = row.offset;
    row.key.last_timestamp = row.timestamp;
    return false;
  }

  Status take_from_servers() {
    STROM_TRY(partition_.read_log(*log_, log_->start, end_, visiting(&KeyedComparison::note_change)));
    if (has_state_ && end_ > Offset(0)) {
      BucketState state = STROM_TRY(how_.reader.read_state(*log_));
      // Writers may have gone on since the bucket was listed.
      STROM_TRY(partition_.read_log(*log_, end_, state.offset, visiting(&KeyedComparison::note_change)));
      end_ = state.offset;
      STROM_TRY(
          read_all(std::move(state.rows), writing(&KeyedComparison::wants_server_row, found_.from_servers)));
      state_read_ms_ = how_.clock.wall_ms();
    }
    int64_t deletes = 0;
    const RowConsumer upsert = writing(&KeyedComparison::wants_last_upsert, found_.from_servers);
    const RowConsumer erase = writing(&KeyedComparison::wants_last_delete, deletes);
    STROM_TRY(partition_.read_log(*log_, log_->start, end_, [&](const Batch& rows) -> Status {
      STROM_TRY(upsert(rows));
      return erase(rows);
    }));
    return {};
  }

  // Whether the lake's row was written after the servers' last change of its key.
  bool is_lake_row_newer(const KeyHistory& key) const {
    if (!is_lake_newer_ || !key.in_lake) return false;
    // A backfilled row has no time. Unless the table took writes after the restore, the lake has passed the
    // log.
    if (is_undated(key)) return !key.is_as_registered && (!is_untiered(key) || how_.was_held);
    if (key.last_offset >= 0) return key.lake_timestamp > key.last_timestamp;
    return partition_.is_sound() || key.lake_offset >= registered_.value;
  }

  bool is_undated(const KeyHistory& key) const {
    return key.in_lake && key.lake_timestamp < 0 && is_lake_newer_ && !partition_.is_sound();
  }

  bool is_untiered(const KeyHistory& key) const { return key.last_offset >= registered_.value; }

  // The servers overrule a registered change, which they may have lost.
  void note_outlived() { outlived_ += how_.record.node.may_outlive_state() ? 1 : 0; }

  // Decides a key for which the servers have this row.
  bool wants_server_row(const KeyedRow& row) {
    KeyHistory& key = row.key;
    key.is_decided = true;
    if (!row.differs()) return how_.rebuild;
    key.lake_wins = is_lake_row_newer(key);
    const bool lake_deleted_it = is_ahead() && !key.in_lake && key.in_snapshot && !is_untiered(key);
    if (key.lake_wins || lake_deleted_it) {
      needs_lake_state_ = true;
      return false;
    }
    unordered_ += is_undated(key) && !key.is_as_registered ? 1 : 0;
    const bool is_overdue = !is_untiered(key) && registered_ > Offset(0);
    found_.overdue += is_overdue ? 1 : 0;
    if (is_overdue && (key.in_lake || knows_registered_rows())) note_outlived();
    return true;
  }

  // The row TTL has removed such a row from the KV store, or it belongs to the historical partition.
  bool wants_last_upsert(const KeyedRow& row) {
    const bool is_last = !row.key.is_decided && row.offset == row.key.last_offset;
    if (!is_last || row.change == format::ChangeType::kDelete) return false;
    const bool may_be_removed = partition_.precedes_removal(row.timestamp) && !row.key.in_snapshot &&
                                (!is_untiered(row.key) || !how_.record.offsets_error.empty());
    if (!may_be_removed || row.key.in_lake) return wants_server_row(row);
    if (!is_untiered(row.key) && partition_.was_removed(row.timestamp)) {
      ++found_.stay_deleted;
      row.key.is_decided = true;
      return false;
    }
    found_.restores_removed = true;
    return wants_server_row(row);
  }

  bool wants_last_delete(const KeyedRow& row) {
    KeyHistory& key = row.key;
    if (key.is_decided || row.offset != key.last_offset) return false;
    key.is_decided = true;
    // Another engine may have inserted the key again.
    const bool inserted_later = partition_.is_sound() && !is_lake_newer_ && !is_untiered(key);
    key.lake_wins = is_lake_row_newer(key) || (key.in_lake && inserted_later);
    needs_lake_state_ = needs_lake_state_ || is_lake_row_newer(key);
    if (!key.in_lake || key.lake_wins) return false;
    ++found_.deleted;
    found_.overdue += is_untiered(key) ? 0 : 1;
    if (!is_untiered(key)) note_outlived();
    return !how_.rebuild;
  }

  bool knows_registered_rows() const { return partition_.is_sound() || partition_.snapshot.has_value(); }
  bool may_have_missed_deletes() const {
    return has_state_ && log_->start > (knows_registered_rows() ? registered_ : Offset(0));
  }

  // For a row that neither the KV store nor the changelog knows.
  bool was_deleted_unseen(const KeyedRow& row) const {
    const bool state_is_complete = !is_lake_newer_ && how_.lineage != model::LakeLineage::kForeign &&
                                   how_.record.losses.value_or(0) == 0 &&
                                   !model::has_lake_only_rows(how_.record.node, how_.table.is_partitioned());
    return may_have_missed_deletes() && state_is_complete && expectation_.expects(row.offset, row.timestamp);
  }

  bool wants_snapshot_row(const KeyedRow& row) {
    KeyHistory& key = row.key;
    if (key.is_decided || was_deleted_unseen(row) || (has_state_ && how_.match_servers)) return false;
    if (key.in_lake && key.lake_timestamp > row.timestamp) return false;
    if (!row.differs() && !how_.rebuild) return false;
    return key.is_decided = true;
  }

  bool is_stale_lake_row(const KeyedRow& row) {
    KeyHistory& key = row.key;
    if (key.is_decided) return false;
    const bool rolled_back = partition_.snapshot && !model::is_sound(how_.lineage) && !is_lake_newer_;
    const bool deleted =
        (rolled_back && !key.in_snapshot && expectation_.was_tiered(row.offset, row.timestamp)) ||
        was_deleted_unseen(row);
    if (!deleted && !(has_state_ && how_.match_servers)) {
      key.lake_wins = keeps_lake_rows_ = true;
      needs_lake_state_ = needs_lake_state_ || is_lake_newer_ || how_.lineage == model::LakeLineage::kForeign;
      return false;
    }
    ++found_.deleted;
    ++found_.overdue;
    unexplained_ += deleted ? 0 : 1;
    return !how_.rebuild;
  }

  bool is_kept_lake_row(const KeyedRow& row) {
    found_.lake_only += row.key.lake_wins ? 1 : 0;
    return row.key.lake_wins && how_.rebuild;
  }

  Status settle(const Batch& rows) {
    STROM_TRY(partition_.write(
        STROM_TRY(as_deletes(STROM_TRY(select(rows, &KeyedComparison::is_stale_lake_row))))));
    STROM_TRY(partition_.write(STROM_TRY(select(rows, &KeyedComparison::is_kept_lake_row))));
    return {};
  }

  void conclude() {
    const std::string place = describe(*log_);
    found_.has_gap = found_.has_gap || (registered_ > Offset(0) && log_->start > registered_);
    if (unordered_ > 0) {
      found_.losses.push_back(
          fmt::format("the lake's values of {} keys of {} that both sides have changed in an unknown order",
                      unordered_, place));
    }
    if (outlived_ > 0) {
      found_.losses.push_back(fmt::format(
          "the lake's versions of {} keys of {}, which may be later than the servers'; to keep them, write "
          "the rows of a scan again first",
          outlived_, place));
    }
    if (unexplained_ > 0)
      found_.losses.push_back(fmt::format("{} rows of {} that only the lake has", unexplained_, place));
    if (!knows_registered_rows() && !is_ahead() && registered_ > Offset(0) && lake_end_ < registered_) {
      if (how_.table.options.kv_ttl && log_->start > lake_end_ &&
          !partition_.was_removed(partition_.newest_timestamp))
        found_.losses.push_back(
            fmt::format("the rows of {} that the row TTL has removed from the servers", place));
      if (registered_ > end_)
        found_.losses.push_back(
            fmt::format("the changes at offsets {} to {} of {}", end_, registered_.value - 1, place));
    }
    SourceBucket read = *log_;
    read.end = end_;
    const Offset end = is_lake_newer_ ? std::max(end_, lake_end_) : end_;
    if (keeps_lake_rows_ && !needs_lake_state_ && how_.record.losses.value_or(0) > 0)
      found_.outlives_loss = true;
    // A log that restarts is what makes the leader take the lake's state.
    partition_.conclude(read, needs_lake_state_ ? std::max(end, end_.next()) : end);
  }

  PartitionSources& partition_;
  const Comparison& how_;
  Differences& found_;
  const int32_t bucket_;
  const SourceBucket* const log_;
  const bool has_state_;
  bool is_lake_newer_;
  const Offset registered_;
  Offset end_;
  const StateExpectation expectation_;
  std::unordered_map<std::string, KeyHistory> keys_;
  int64_t state_read_ms_ = 0;
  Offset lake_end_{0};
  bool needs_lake_state_ = false;
  bool keeps_lake_rows_ = false;
  int64_t outlived_ = 0;
  int64_t unordered_ = 0;    // undated lake rows that the servers' rows replace
  int64_t unexplained_ = 0;  // rows that match_servers deletes
};

}  // namespace

Status compare_keyed_partition(PartitionSources& partition) {
  std::map<int32_t, const SourceBucket*> buckets;
  for (const SourceBucket& bucket : partition.live) buckets.emplace(bucket.id.bucket.value, &bucket);
  for (const SourceBucket& bucket : partition.historical) buckets.emplace(bucket.id.bucket.value, &bucket);
  for (const columnar::Split& split : partition.current) buckets.emplace(split.bucket, nullptr);
  if (partition.snapshot) {
    for (const columnar::Split& split : *partition.snapshot) buckets.emplace(split.bucket, nullptr);
  }
  for (const auto& [bucket, log] : buckets) STROM_TRY(KeyedComparison(partition, bucket, log).run());
  return {};
}

}  // namespace strom::tier
