// The parts of ScanParts that merge a primary-key bucket's splits with its changelog tail.
#include <arrow/record_batch.h>

#include "base/bit_words.h"
#include "columnar/arrow_status.h"
#include "format/change_type.h"
#include "scan/bucket_tail.h"
#include "scan/changelog_tail.h"
#include "scan/scan_parts.h"
#include "scan/shared_load.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using model::Offset;

namespace {

BatchStream current_rows_of(std::shared_ptr<const ChangelogTail> tail) {
  return [tail = std::move(tail), next = size_t{0}]() mutable -> Result<Batch> {
    if (next == tail->batch_count()) return Batch();
    // Current rows are inserts, whichever change wrote them.
    const Batch rows = STROM_TRY(tail->current(next++));
    return columnar::from_arrow(rows->RemoveColumn(rows->num_columns() - 1));
  };
}

}  // namespace

Part ScanParts::merge(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits,
                      Offset from, Offset* end, bool state_has_rows) const {
  return chain(merge_parts(bucket, splits, from, end, state_has_rows));
}

std::vector<Part> ScanParts::merge_parts(const tier::SourceBucket& bucket,
                                         const std::vector<columnar::Split>& splits, Offset from, Offset* end,
                                         bool state_has_rows) const {
  const Part fallback = state_has_rows ? state(bucket, end) : halves(bucket, splits, from, {});
  return by_position(splits, TailRange{bucket, from},
                     share_parts(bucket, splits, from, {}, state_has_rows, fallback));
}

std::vector<Part> ScanParts::current_parts(const columnar::Split& split) const {
  return by_position({split}, std::nullopt, divided_split(split));
}

// Only the first part that runs can tell which of the two lists is read, so each part takes a share of
// either.
std::vector<Part> ScanParts::by_position(const std::vector<columnar::Split>& splits,
                                         const std::optional<TailRange>& tail,
                                         std::vector<Part> by_key) const {
  if (!may_hide_by_position(splits, tail)) return by_key;
  size_t count = 1;
  for (const columnar::Split& split : splits) count += divided_parts(split);
  using Parts = std::vector<Part>;
  const auto chosen = std::make_shared<SharedLoad<Parts>>(
      [this, splits, tail,
       by_key = std::make_shared<const Parts>(std::move(by_key))]() -> Result<std::shared_ptr<const Parts>> {
        std::optional<PlainSplits> plain = STROM_TRY(hide_by_position(*this, splits, tail));
        if (!plain) return by_key;
        Parts parts;
        for (const columnar::Split& split : plain->splits)
          std::ranges::move(divided_split(split), std::back_inserter(parts));
        if (tail) parts.push_back(tail_rows(*tail, *std::move(plain->tail)));
        return std::make_shared<const Parts>(std::move(parts));
      });
  Parts parts;
  for (size_t i = 0; i < count; ++i) {
    chosen->add_user();
    parts.emplace_back([chosen, i, count]() -> Result<BatchStream> {
      const auto all = STROM_TRY(chosen->take());
      const auto bound = [&](size_t part) {
        return all->begin() + static_cast<ptrdiff_t>(part * all->size() / count);
      };
      return chain({bound(i), bound(i + 1)})();
    });
  }
  return parts;
}

Part ScanParts::tail_rows(const TailRange& tail, TailView view) const {
  return [this, tail, view = std::make_shared<const TailView>(std::move(view))]() -> Result<BatchStream> {
    if (request_.columns.empty()) return counted_rows(count_set(view->is_current));
    BatchStream changes = [view, next = size_t{0}]() mutable -> Result<Batch> {
      return next < view->rows->size() ? (*view->rows)[next++] : Batch();
    };
    if (!view->rows) changes = STROM_TRY(read_changes(tail.bucket, tail.from));
    const auto current = [view, from = tail.from](const Batch& batch) {
      return current_rows(batch, *view, from);
    };
    return projected(map_batches(std::move(changes), current), tail.bucket.id.bucket.value);
  };
}

Part ScanParts::count(const tier::SourceBucket& bucket, Part fallback) const {
  return [this, bucket, fallback = std::move(fallback)]() -> Result<BatchStream> {
    const auto [first, end] = std::minmax(bucket.rows->offset, bucket.end);
    int64_t added = 0;
    BatchStream changes =
        first < end ? without_loss(bucket, STROM_TRY(reader_.read_log(bucket, first, end))) : no_batches();
    for (Result<Batch> batch = changes(); !batch.ok() || *batch != nullptr; batch = changes()) {
      if (!batch.ok()) return is_past_retention(batch.code()) ? fallback() : batch.error();
      STROM_TRY(check_running());
      const std::span types(
          (*batch)->column_data((*batch)->num_columns() - 1)->GetValues<format::ChangeType>(1),
          static_cast<size_t>((*batch)->num_rows()));
      added += std::ranges::count(types, format::ChangeType::kInsert) -
               std::ranges::count(types, format::ChangeType::kDelete);
    }
    return counted_rows(bucket.rows->count + (end == bucket.end ? added : -added));
  };
}

BatchStream ScanParts::only_share(BatchStream rows, std::vector<std::string> key, KeyShare share) {
  if (share.count == 1) return rows;
  return map_batches(std::move(rows), [key = std::move(key), share](const Batch& batch) -> Result<Batch> {
    const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*batch, key));
    std::vector<int32_t> kept;
    for (size_t row = 0; row < keys.size(); ++row) {
      if (std::hash<std::string_view>()(keys[row]) % share.count == share.index)
        kept.push_back(static_cast<int32_t>(row));
    }
    return columnar::take(batch, kept);
  });
}

Part ScanParts::halves(const tier::SourceBucket& bucket, const std::vector<columnar::Split>& splits,
                       Offset from, KeyShare share) const {
  return [this, bucket, splits, from, share]() -> Result<BatchStream> {
    constexpr size_t kMaxShares = 64;
    if (share.count == kMaxShares) {
      return make_error(
          ErrorCode::kRecordTooLarge,
          "the untiered changes of bucket {} of {} do not fit in {} passes of {} bytes; run `strom "
          "lake sync`, or raise --merge-memory",
          bucket.id.bucket, request_.table.path, kMaxShares, source_.merge_bytes);
    }
    std::vector<Part> parts;
    for (const size_t index : {share.index, share.index + share.count}) {
      const KeyShare half{index, 2 * share.count};
      std::ranges::move(share_parts(bucket, splits, from, half, false, halves(bucket, splits, from, half)),
                        std::back_inserter(parts));
    }
    return chain(std::move(parts))();
  };
}

Result<std::shared_ptr<const ChangelogTail>> ScanParts::load_tail(const tier::SourceBucket& bucket,
                                                                  const std::vector<std::string>& key,
                                                                  Offset from, KeyShare share,
                                                                  bool may_be_gone) const {
  const std::shared_ptr<const ChangelogTail> none;
  auto tail = std::make_shared<ChangelogTail>(key);
  BatchStream changes = only_share(STROM_TRY(read_changes(bucket, from)), key, share);
  while (true) {
    STROM_TRY(check_running());
    Result<Batch> batch = changes();
    if (is_past_retention(batch.code()) && may_be_gone) return none;
    if (!batch.ok()) return batch.error();
    if (*batch == nullptr) return std::shared_ptr<const ChangelogTail>(std::move(tail));
    STROM_TRY(tail->add(*std::move(batch)));
    if (tail->memory_bytes() > source_.merge_bytes) return none;
  }
}

std::vector<Part> ScanParts::share_parts(const tier::SourceBucket& bucket,
                                         const std::vector<columnar::Split>& splits, Offset from,
                                         KeyShare share, bool may_be_gone, Part fallback) const {
  const std::vector<std::string> key =
      bucket.is_historical() ? request_.table.schema.primary_key() : bucket_local_key(request_.table);
  const auto tail_bytes = std::make_shared<std::atomic<size_t>>(size_t{0});
  const auto shared =
      std::make_shared<SharedLoad<ChangelogTail>>([this, bucket, key, from, share, may_be_gone, tail_bytes] {
        auto tail = load_tail(bucket, key, from, share, may_be_gone);
        if (tail.ok() && *tail != nullptr) tail_bytes->store((*tail)->memory_bytes());
        return tail;
      });
  const int32_t number = bucket.id.bucket.value;
  SplitRead read = split_read(key, {});
  read.tail_bytes = tail_bytes;
  std::vector<Part> parts;
  for (const columnar::Split& split : splits) {
    for (Part& stored : split_parts(split, read)) {
      shared->add_user();
      parts.emplace_back(
          [this, shared, stored = std::move(stored), key, share, number]() -> Result<BatchStream> {
            const auto tail = STROM_TRY(shared->take());
            if (tail == nullptr) return no_batches();
            const auto unchanged = [tail](const Batch& rows) { return tail->unchanged(rows); };
            return projected(map_batches(only_share(STROM_TRY(stored()), key, share), unchanged), number);
          });
    }
  }
  shared->add_user();
  parts.emplace_back([this, shared, fallback = std::move(fallback), number]() -> Result<BatchStream> {
    auto tail = STROM_TRY(shared->take());
    if (tail == nullptr) return fallback();
    return projected(current_rows_of(std::move(tail)), number);
  });
  return parts;
}

}  // namespace strom::scan
