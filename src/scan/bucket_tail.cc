#include "scan/bucket_tail.h"

#include <arrow/api.h>
#include <boost/unordered/unordered_flat_map.hpp>

#include "base/bit_words.h"
#include "client/row_mapping.h"
#include "columnar/arrow_status.h"
#include "columnar/keyed_files.h"
#include "columnar/split_files.h"
#include "format/change_type.h"
#include "scan/cut.h"

namespace strom::scan {

using columnar::Batch;
using columnar::KeyedFiles;
using model::Offset;

namespace {

// A key is in a list and in a hash table, and hides about one row.
constexpr size_t kTailKeyBytes = 64;
constexpr size_t kMinTailRecordBytes = 16;
// A tail keeps its rows while it takes at most this percentage of its share of the cache. Deletes need the
// rest.
constexpr size_t kTailRowPercent = 75;
// A tail may take the merge memory of so many threads, as far as the cache has it.
constexpr size_t kMaxTailMergeShares = 8;
constexpr int64_t kSmallTailBatchRows = 2048;
constexpr uint32_t kNeverSuperseded = UINT32_MAX;

const int64_t* offsets_of(const Batch& changes) {
  return changes->GetColumnByName(columnar::kOffsetColumn)->data()->GetValues<int64_t>(1);
}

// A query reads all buckets, so their tails must fit together.
size_t cache_share(const ScanParts& parts, const KeyedFiles& keyed) {
  const model::TableInfo& table = parts.request().table;
  const size_t share = keyed.scope.cache->max_bytes() / static_cast<size_t>(table.bucket_count);
  return std::min(share, parts.source().merge_bytes * (table.is_partitioned() ? 1 : kMaxTailMergeShares));
}

size_t most_key_bytes(const ScanParts& parts, const KeyedFiles& keyed) {
  return std::max(parts.source().merge_bytes, cache_share(parts, keyed));
}

// Records are numbered from the first offset. Each call leaves it valid for the records that it has read.
class BucketTail {
 public:
  BucketTail(Offset from, const Hash128& secret) : from_(from), secret_(secret), rows_end_(from) {}

  std::mutex& mutex() { return mutex_; }
  bool starts_at(Offset from) const { return from == from_; }
  size_t memory_bytes() const { return key_bytes() + row_bytes_; }

  Result<std::optional<TailView>> view(const ScanParts& parts, const tier::SourceBucket& bucket,
                                       const KeyedFiles& keyed, std::span<const lake::IndexedFile> wanted) {
    const std::optional<TailView> none;
    const bool with_rows = choose_columns(parts);
    const Status read = extend(parts, bucket, keyed, with_rows);
    if (parts.is_past_retention(read.code())) return none;
    // The value may be in a column that only an earlier statement has named.
    if (read.code() == ErrorCode::kCorruptRecord && with_rows) {
      drop_rows();
      return none;
    }
    STROM_TRY(Status(read));
    if (keys_end() < bucket.end || !STROM_TRY(search(parts, keyed, wanted))) return none;
    const auto cut = static_cast<uint32_t>(bucket.end - from_);
    TailView view{.is_current = std::vector<bool>(cut)};
    for (uint32_t record = 0; record < cut; ++record) view.is_current[record] = superseded_at_[record] >= cut;
    for (const lake::IndexedFile& file : wanted) {
      std::vector<uint32_t> hidden;
      for (const auto [record, position] : files_[file.path].hidden) {
        if (record < cut) hidden.push_back(position);
      }
      if (!hidden.empty()) view.hidden.emplace(file.path, std::move(hidden));
    }
    if (with_rows && rows_end_ >= bucket.end) view.rows = rows_;
    return std::optional(std::move(view));
  }

  bool has_secret(const Hash128& secret) const { return secret == secret_; }

 private:
  struct HiddenRow {
    uint32_t record = 0;  // the first change of its key
    uint32_t position = 0;
  };
  struct SearchedFile {
    size_t keys = 0;  // that it was searched for
    std::vector<HiddenRow> hidden;
  };

  Offset keys_end() const { return from_ + std::ssize(superseded_at_); }
  size_t key_bytes() const {
    return (keys_.size() * kTailKeyBytes) + (superseded_at_.size() * sizeof(uint32_t));
  }

  // Returns whether the scan's rows are to be kept. The columns of earlier scans stay, so that none evicts
  // another.
  bool choose_columns(const ScanParts& parts) {
    const ScanRequest& request = parts.request();
    std::set<std::string> wanted;
    for (const std::string& name : request.columns) {
      if (request.table.schema.find(name) != nullptr) wanted.insert(name);
    }
    wanted.insert(columns_.begin(), columns_.end());
    if (request.columns.empty() || (too_wide_ && std::ranges::includes(wanted, *too_wide_))) return false;
    if (wanted != columns_) {
      drop_rows();
      columns_ = std::move(wanted);
    }
    return true;
  }

  void drop_rows() {
    columns_.clear();
    rows_.clear();
    row_bytes_ = 0;
    rows_end_ = from_;
  }

  Status extend(const ScanParts& parts, const tier::SourceBucket& bucket, const KeyedFiles& keyed,
                bool with_rows) {
    const Source& source = parts.source();
    const Offset first = with_rows ? std::min(keys_end(), rows_end_) : keys_end();
    if (first >= bucket.end || (keys_end() < bucket.end && key_bytes() > most_key_bytes(parts, keyed)))
      return {};
    std::set<std::string> names = with_rows ? columns_ : std::set<std::string>();
    for (const auto& field : keyed.key->fields()) names.insert(field->name());
    const model::TableInfo& table = parts.request().table;
    const tier::TableReader reader(source.connection, table,
                                   STROM_TRY(client::columns_of(table, {names.begin(), names.end()})),
                                   source.timeout);
    columnar::BatchStream stream =
        parts.without_loss(bucket, STROM_TRY(reader.read_log(bucket, first, bucket.end)));
    while (const Batch changes = STROM_TRY(stream())) {
      STROM_TRY(parts.check_running());
      if (changes->num_rows() == 0) continue;
      STROM_TRY(add_keys(keyed, changes));
      if (with_rows) STROM_TRY(add_rows(changes));
      if (key_bytes() > most_key_bytes(parts, keyed)) return {};
      if (with_rows && memory_bytes() > cache_share(parts, keyed) / 100 * kTailRowPercent) {
        too_wide_ = columns_;
        drop_rows();
        with_rows = false;
      }
    }
    superseded_at_.resize(std::max(superseded_at_.size(), static_cast<size_t>(bucket.end - from_)));
    if (with_rows) rows_end_ = std::max(rows_end_, bucket.end);
    return {};
  }

  static bool leaves_row(const Batch& changes, int64_t row) {
    const auto type = changes->column_data(changes->num_columns() - 1)->GetValues<format::ChangeType>(1)[row];
    return type != format::ChangeType::kDelete && type != format::ChangeType::kUpdateBefore;
  }

  Status add_keys(const KeyedFiles& keyed, const Batch& changes) {
    const int64_t* offsets = offsets_of(changes);
    const int64_t first =
        std::lower_bound(offsets, offsets + changes->num_rows(), keys_end().value) - offsets;
    std::vector<lake::KeyEntry> entries;
    STROM_TRY(keyed.hash_keys(secret_, changes->Slice(first), entries));
    for (const lake::KeyEntry& entry : entries) {
      const auto record = static_cast<uint32_t>(offsets[first + entry.row] - from_.value);
      superseded_at_.resize(record);
      superseded_at_.push_back(leaves_row(changes, first + entry.row) ? kNeverSuperseded : 0);
      const auto [last, is_new] = last_changes_.try_emplace(entry.hash(), record);
      if (is_new) {
        keys_.push_back({entry.high, entry.low, record});
      } else {
        uint32_t& earlier = superseded_at_[std::exchange(last->second, record)];
        earlier = std::min(earlier, record);
      }
    }
    return {};
  }

  Status add_rows(const Batch& changes) {
    const int64_t* offsets = offsets_of(changes);
    std::vector<int32_t> kept;
    for (int32_t row = 0; row < changes->num_rows(); ++row) {
      if (offsets[row] >= rows_end_.value && leaves_row(changes, row)) kept.push_back(row);
    }
    std::vector<int> columns;
    for (int i = 0; i < changes->num_columns() - 1; ++i) {
      const std::string& name = changes->column_name(i);
      if (columns_.contains(name) || name == columnar::kOffsetColumn || name == columnar::kTimestampColumn)
        columns.push_back(i);
    }
    if (!kept.empty()) {
      Batch rows =
          STROM_TRY(columnar::take(STROM_TRY(columnar::from_arrow(changes->SelectColumns(columns))), kept));
      if (!rows_.empty() && rows_.back()->num_rows() + rows->num_rows() <= kSmallTailBatchRows) {
        rows = STROM_TRY(columnar::concatenate({rows_.back(), rows}));
        row_bytes_ -= columnar::memory_of(*rows_.back());
        rows_.pop_back();
      }
      row_bytes_ += columnar::memory_of(*rows_.emplace_back(std::move(rows)));
    }
    rows_end_ = std::max(rows_end_, Offset(offsets[changes->num_rows() - 1] + 1));
    return {};
  }

  Result<bool> search(const ScanParts& parts, const KeyedFiles& keyed,
                      std::span<const lake::IndexedFile> wanted) {
    std::vector<lake::IndexedFile> behind;
    std::map<std::string_view, std::vector<HiddenRow>> found;
    size_t first = keys_.size();
    for (const lake::IndexedFile& file : wanted) {
      const size_t searched = files_[file.path].keys;
      if (searched == keys_.size()) continue;
      behind.push_back(file);
      found[file.path];
      first = std::min(first, searched);
    }
    if (behind.empty()) return true;
    const std::unique_ptr<lake::KeyIndex> index = keyed.open_index();
    const auto note = [&](uint32_t record, const lake::IndexedFile& file, uint32_t position) {
      if (const auto own = found.find(file.path); own != found.end())
        own->second.push_back({record, position});
    };
    if (index == nullptr || index->secret() != secret_ ||
        !STROM_TRY(keyed.find(*index, behind, {keys_.begin() + static_cast<ptrdiff_t>(first), keys_.end()},
                              note, [&parts] { return parts.check_running(); })))
      return false;
    for (const auto& [path, rows] : found) {
      SearchedFile& file = files_[std::string(path)];
      const uint32_t first_new = keys_[std::exchange(file.keys, keys_.size())].row;
      std::ranges::copy_if(rows, std::back_inserter(file.hidden),
                           [&](HiddenRow row) { return row.record >= first_new; });
    }
    return true;
  }

  std::mutex mutex_;
  const Offset from_;
  const Hash128 secret_;
  std::vector<lake::KeyEntry> keys_;  // Each has the record of its first change, and they ascend by that.
  boost::unordered_flat_map<std::pair<uint64_t, uint32_t>, uint32_t> last_changes_;
  std::vector<uint32_t> superseded_at_;  // by record; 0 for one that is no row
  std::map<std::string, SearchedFile> files_;

  std::set<std::string> columns_;
  std::vector<Batch> rows_;
  Offset rows_end_;
  size_t row_bytes_ = 0;
  std::optional<std::set<std::string>> too_wide_;  // The rows have not fitted with these columns.
};

// Records below the high watermark never change while the loss epoch stays.
Result<std::optional<TailView>> view_tail(const ScanParts& parts, const TailRange& range,
                                          const KeyedFiles& keyed,
                                          std::span<const lake::IndexedFile> wanted) {
  const tier::SourceBucket& bucket = range.bucket;
  const auto place = keyed.scope.cache->index().open();
  if (!place ||
      std::cmp_greater(bucket.end - range.from,
                       std::min<size_t>(most_key_bytes(parts, keyed) / kMinTailRecordBytes, INT32_MAX)))
    return std::optional<TailView>();
  const std::string key =
      fmt::format("tail {} {} {} {}", bucket.id, parts.request().table.schema_id,
                  bucket.loss_epoch.value_or(model::LeaderEpoch()), keyed.key->ToString(true));
  auto tail = bucket.loss_epoch ? keyed.scope.find<BucketTail>(key) : nullptr;
  if (tail == nullptr || !tail->starts_at(range.from) || !tail->has_secret(place->secret))
    tail = std::make_shared<BucketTail>(range.from, place->secret);
  const std::scoped_lock lock(tail->mutex());
  auto view = tail->view(parts, bucket, keyed, wanted);
  if (bucket.loss_epoch) keyed.scope.keep(key, tail, tail->memory_bytes());
  return view;
}

void add_hidden_rows(columnar::PlainFile& file, std::vector<uint32_t> positions) {
  file.deleted_rows = [rows = static_cast<size_t>(file.rows), stored = std::move(file.deleted_rows),
                       hidden = std::make_shared<const std::vector<uint32_t>>(
                           std::move(positions))]() -> Result<std::vector<bool>> {
    std::vector<bool> deleted;
    if (stored) deleted = STROM_TRY(stored());
    deleted.resize(rows);
    set_bits(deleted, *hidden);
    return deleted;
  };
}

}  // namespace

bool may_hide_by_position(const std::vector<columnar::Split>& splits, const std::optional<TailRange>& tail) {
  const auto is_keyed = [&](const columnar::Split& split) {
    return split.files != nullptr && split.files->keyed != nullptr &&
           split.files->keyed == splits.front().files->keyed &&
           (!split.files->newer_keys || split.files->flatten);
  };
  if (splits.empty() || !std::ranges::all_of(splits, is_keyed)) return false;
  const auto has_newer = [](const columnar::Split& split) { return split.files->newer_keys != nullptr; };
  return tail ? !tail->bucket.is_historical() : std::ranges::any_of(splits, has_newer);
}

Result<std::optional<PlainSplits>> hide_by_position(const ScanParts& parts,
                                                    std::vector<columnar::Split> splits,
                                                    const std::optional<TailRange>& tail) {
  const std::optional<PlainSplits> none;
  std::vector<std::shared_ptr<columnar::SplitFiles>> all;
  std::vector<lake::IndexedFile> wanted;
  for (columnar::Split& split : splits) {
    const columnar::SplitFiles& stored = *split.files;
    const auto& plain = all.emplace_back(std::make_shared<columnar::SplitFiles>(
        columnar::SplitFiles{.store = stored.store, .lake_field = stored.lake_field, .keyed = stored.keyed}));
    plain->files =
        stored.flatten ? STROM_TRY(stored.flatten([&parts] { return parts.check_running(); })) : stored.files;
    if (stored.flatten && plain->files.empty()) return none;
    for (const columnar::PlainFile& file : plain->files) wanted.push_back({file.path, file.bytes, file.rows});
    split.files = plain;
    split.open = nullptr;  // It would return the hidden rows.
  }
  PlainSplits result{std::move(splits), std::nullopt};
  if (!tail) return std::optional(std::move(result));
  result.tail = STROM_TRY(view_tail(parts, *tail, *all.front()->keyed, wanted));
  if (!result.tail) return none;
  for (const auto& split : all) {
    for (columnar::PlainFile& file : split->files) {
      if (auto own = result.tail->hidden.extract(file.path)) add_hidden_rows(file, std::move(own.mapped()));
    }
  }
  return std::optional(std::move(result));
}

Result<Batch> current_rows(const Batch& changes, const TailView& view, Offset from) {
  const int64_t* offsets = offsets_of(changes);
  std::vector<uint8_t> kept(static_cast<size_t>(arrow::bit_util::BytesForBits(changes->num_rows())));
  for (int64_t row = 0; row < changes->num_rows(); ++row) {
    const auto record = static_cast<size_t>(offsets[row] - from.value);
    if (record < view.is_current.size() && view.is_current[record]) arrow::bit_util::SetBit(kept.data(), row);
  }
  // Current rows are inserts, whichever change wrote them.
  const int change = changes->schema()->GetFieldIndex(columnar::kChangeColumn);
  return columnar::filter_rows(
      change < 0 ? changes : STROM_TRY(columnar::from_arrow(changes->RemoveColumn(change))), std::move(kept));
}

}  // namespace strom::scan
