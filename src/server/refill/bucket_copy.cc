#include "server/refill/bucket_copy.h"

#include <algorithm>
#include <ranges>

#include "async/join.h"
#include "format/log_batch_builder.h"
#include "kv/changelog.h"

namespace strom::server {

using async::Task;
using model::Offset;
using model::SourcePoint;
using model::SourcePosition;

namespace {

constexpr int32_t kRefillFetchBytes = 1 << 20;
constexpr size_t kRefillPutBytes = 512 << 10;  // of the rows that a put writes or displaces
constexpr size_t kRefillAppendsAtOnce = 32;

Buffer with_position(const format::LogBatchView& batch, model::SchemaId schema, SourcePosition position) {
  const SourcePoint point{model::kRefillSource, position};
  format::LogBatchBuilder builder(
      {.magic = batch.magic(),
       .schema = schema,
       .append_only = batch.append_only(),
       .writer = point.writer(),
       .sequence = point.sequence(),
       .statistics = Buffer(batch.statistics().begin(), batch.statistics().end())});
  builder.set_records(batch.records(), batch.record_count());
  return std::move(builder).finish();
}

// Returns the whole batches that start in the span, of which the first must start with it.
Result<std::vector<format::LogBatchView>> batches_in(ByteView bytes, BucketCopy::Span span) {
  std::vector<format::LogBatchView> batches;
  format::LogBatchIterator iterator(bytes, format::PartialTail::kAllowed);
  while (span.from < span.to && STROM_TRY(iterator.next())) {
    const format::LogBatchView& batch = iterator.batch();
    if (batch.base_offset() != span.from || batch.next_offset() > span.to)
      return make_error(ErrorCode::kLogOffsetOutOfRange, "no batch of the log starts at offset {}",
                        span.from);
    STROM_TRY(batch.check_crc());
    batches.push_back(batch);
    span.from = batch.next_offset();
  }
  return batches;
}

}  // namespace

// The records of one put.
class BucketCopy::Batch {
 public:
  Batch(const model::TableInfo& table, SourcePosition position)
      : options_{table.schema_id, SourcePoint{model::kRefillSource, position}.writer(),
                 SourcePoint{model::kRefillSource, position}.sequence()},
        position_(position),
        logs_old_rows_(table.options.changelog_image != model::ChangelogImage::kWal),
        builder_(options_) {}

  // An undo needs the displaced row, which a changelog of results has only for a delete.
  void put(ByteView key, ByteView row, size_t displaced_bytes) {
    if (!logs_old_rows_ && displaced_bytes > 0) builder_.remove(key);
    builder_.put(key, row);
    displaced_ += displaced_bytes;
  }
  void remove(ByteView key, size_t displaced_bytes) {
    builder_.remove(key);
    displaced_ += displaced_bytes;
  }
  SourcePosition position() const { return position_; }
  bool is_empty() const { return builder_.size() == format::kKvBatchHeaderSize; }
  bool is_full() const { return builder_.size() + displaced_ >= kRefillPutBytes; }
  Buffer take() {
    displaced_ = 0;
    return std::exchange(builder_, format::KvBatchBuilder(options_)).finish();
  }

 private:
  const format::KvBatchBuilder::Options options_;
  const SourcePosition position_;
  const bool logs_old_rows_;
  format::KvBatchBuilder builder_;
  size_t displaced_ = 0;
};

BucketCopy::BucketCopy(const BucketLink& target, const model::TableInfo& table, int64_t count,
                       int64_t& progress)
    : target_(target), table_(table), first_(count * model::kRefillPositions), progress_(progress) {}

Task<Status> BucketCopy::read_position() {
  const BucketLink::Stored stored = STROM_CO_TRY(co_await target_.stored());
  position_ = stored.position;
  loss_epoch_ = stored.loss_epoch;
  known_from_ = stored.known_from;
  if (position_ <= done()) co_return Status();
  co_return make_error(ErrorCode::kOutOfOrderSequence, "a later refill has written to bucket {}",
                       target_.name());
}

Task<Status> BucketCopy::check_is_unfilled() const {
  const SourcePosition position = STROM_CO_TRY(co_await target_.stored()).position;
  if (table_.has_primary_key() ? position < done() : position <= first_) co_return Status();
  co_return make_error(
      ErrorCode::kLogOffsetOutOfRange,
      "bucket {} has rows of a replacement that a restore has forgotten; repeat the statement",
      target_.name());
}

Task<Result<Offset>> BucketCopy::move_to(SourcePosition position) {
  Offset end;
  if (table_.has_primary_key()) {
    end = STROM_CO_TRY(co_await target_.put(Batch(table_, position).take(), position_, loss_epoch_));
  } else {
    const SourcePoint point{model::kRefillSource, position};
    format::LogBatchBuilder empty(
        {.schema = table_.schema_id, .writer = point.writer(), .sequence = point.sequence()});
    STROM_CO_TRY(co_await target_.append(std::move(empty).finish(), position_, loss_epoch_));
    end = STROM_CO_TRY(co_await target_.stored()).end;
  }
  position_ = position;
  co_return end;
}

Task<Result<Offset>> BucketCopy::claim() {
  STROM_CO_TRY(co_await read_position());
  // A log's position counts the offsets that it has copied.
  if (!table_.has_primary_key()) {
    if (position_ < first_) co_return co_await move_to(first_);
    co_return STROM_CO_TRY(co_await target_.stored()).end;
  }
  if (position_ < done()) co_return co_await move_to(std::max(position_, first_).next());
  co_return make_error(ErrorCode::kOutOfOrderSequence, "another coordinator has refilled bucket {}",
                       target_.name());
}

Task<Status> BucketCopy::send(Batch& batch) {
  if (batch.is_empty()) co_return Status();
  STROM_CO_TRY(co_await target_.put(batch.take(), position_, loss_epoch_));
  position_ = batch.position();
  co_return Status();
}

Task<Status> BucketCopy::make_durable() {
  if (table_.has_primary_key() && position_ != done()) STROM_CO_TRY(co_await move_to(done()));
  const BucketLink::Stored stored = STROM_CO_TRY(co_await target_.stored());
  if (stored.position != position_)
    co_return make_error(ErrorCode::kOutOfOrderSequence, "the position of bucket {} has changed",
                         target_.name());
  co_return co_await target_.fsync(stored);
}

// Returns the offset after the batches of one fetch.
Task<Result<Offset>> BucketCopy::append_some(const BucketLink& source, Span span, Offset next,
                                             bool is_successor) {
  const Slice fetched = STROM_CO_TRY(co_await source.fetch(next, kRefillFetchBytes));
  const auto batches = STROM_CO_TRY(batches_in(fetched.view(), {next, span.to}));
  const auto append = [&](format::LogBatchView batch) {
    const SourcePosition follows = std::exchange(position_, first_ + (batch.next_offset() - span.from));
    return target_.append(with_position(batch, is_successor ? table_.schema_id : batch.schema(), position_),
                          follows, loss_epoch_);
  };
  std::vector<format::LogBatchView> with_rows;
  std::ranges::copy_if(batches, std::back_inserter(with_rows), &format::LogBatchView::record_count);
  for (Status& done :
       co_await async::for_each(target_.loop(), std::move(with_rows), kRefillAppendsAtOnce, append))
    STROM_CO_TRY(std::move(done));
  co_return batches.back().next_offset();
}

Task<Status> BucketCopy::append_log(const BucketLink& source, Span span, bool is_successor) {
  STROM_CO_TRY(co_await read_position());
  if (position_ < first_ && known_from_.value > STROM_CO_TRY(co_await target_.range()).start_offset()) {
    co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} no longer knows which new rows it has",
                         target_.name());
  }
  for (Offset next = span.from + std::max<int64_t>(position_ - first_, 0); next < span.to; ++progress_)
    next = STROM_CO_TRY(co_await append_some(source, span, next, is_successor));
  co_return co_await make_durable();
}

Task<Status> BucketCopy::merge(KeyedScan& old, KeyedScan& wanted) {
  // With a TTL, an equal row has another age. A changelog of results must have every old row, for an undo.
  const bool skips_equal =
      !table_.options.kv_ttl && table_.options.changelog_image != model::ChangelogImage::kWal;
  Batch batch(table_, std::max(position_, first_));
  int64_t found = 0;
  while (true) {
    for (KeyedScan* scan : {&old, &wanted}) {
      for (; scan->needs_page(); ++progress_) STROM_CO_TRY(co_await scan->read_page());
    }
    if (batch.is_full()) STROM_CO_TRY(co_await send(batch));
    if (old.has_ended() && wanted.has_ended()) break;
    const bool is_old = !old.has_ended() && (wanted.has_ended() ||
                                             !std::ranges::lexicographical_compare(wanted.key(), old.key()));
    if (is_old && (wanted.has_ended() || !std::ranges::equal(old.key(), wanted.key()))) {
      batch.remove(old.key(), old.value().size());
    } else {
      const ByteView row = STROM_CO_TRY(format::KvValue::parse(wanted.value())).row;
      const format::KvValue before =
          is_old ? STROM_CO_TRY(format::KvValue::parse(old.value())) : format::KvValue();
      if (!skips_equal || before.schema != table_.schema_id || !std::ranges::equal(before.row, row))
        batch.put(wanted.key(), row, before.row.size());
      wanted.advance();
    }
    if (!is_old) continue;
    old.advance();
    ++found;
  }
  found_rows_ = found;
  co_return co_await send(batch);
}

Task<Status> BucketCopy::replace_rows(const BucketLink* source) {
  STROM_CO_TRY(co_await read_position());
  if (position_ < done()) {
    KeyedScan old(&target_);
    KeyedScan wanted(source);
    const Status merged = co_await merge(old, wanted);
    co_await old.close();
    co_await wanted.close();
    STROM_CO_TRY(merged);
  }
  co_return co_await make_durable();
}

// Returns the offsets at which the span's fetches start.
Task<Result<std::vector<Offset>>> BucketCopy::find_chunks(Span span) {
  std::vector<Offset> starts;
  for (; span.from < span.to; ++progress_) {
    starts.push_back(span.from);
    const Slice fetched = STROM_CO_TRY(co_await target_.fetch(span.from, kRefillFetchBytes));
    span.from = STROM_CO_TRY(batches_in(fetched.view(), span)).back().next_offset();
  }
  co_return starts;
}

// A key's first record in the chunk says what it was before.
Task<Status> BucketCopy::revert_chunk(const kv::Table& rows, Span chunk) {
  struct Before {
    std::optional<Buffer> value;
    size_t displaced_bytes = 0;
  };
  std::map<Buffer, Before> keys;
  for (; chunk.from < chunk.to; ++progress_) {
    const Slice fetched = STROM_CO_TRY(co_await target_.fetch(chunk.from, kRefillFetchBytes));
    for (const format::LogBatchView& batch : STROM_CO_TRY(batches_in(fetched.view(), chunk))) {
      for (kv::StateChange& change : STROM_CO_TRY(kv::read_all_images(batch, *rows.rows(), rows.keys()))) {
        const bool is_old =
            change.type == format::ChangeType::kUpdateBefore || change.type == format::ChangeType::kDelete;
        const auto [entry, is_first] = keys.try_emplace(std::move(change.key));
        entry->second.displaced_bytes = is_old ? 0 : change.value->size();
        if (is_first && is_old) entry->second.value = std::move(change.value);
      }
      chunk.from = batch.next_offset();
    }
  }
  Batch batch(table_, position_);
  for (const auto& [key, before] : keys) {
    if (before.value) {
      batch.put(key, STROM_CO_TRY(format::KvValue::parse(*before.value)).row, before.displaced_bytes);
    } else {
      batch.remove(key, before.displaced_bytes);
    }
    if (batch.is_full()) STROM_CO_TRY(co_await send(batch));
  }
  co_return co_await send(batch);
}

Task<Status> BucketCopy::revert_rows(const kv::Table& rows, Offset cut, std::optional<Offset> end) {
  STROM_CO_TRY(co_await read_position());
  if (position_ < done()) {
    // Two attempts at different chunks would mix their states.
    const Offset claimed = STROM_CO_TRY(co_await claim());
    Offset to = end.value_or(claimed);
    const std::vector<Offset> starts = STROM_CO_TRY(co_await find_chunks({cut, to}));
    for (const Offset from : std::views::reverse(starts))
      STROM_CO_TRY(co_await revert_chunk(rows, {from, std::exchange(to, from)}));
  }
  co_return co_await make_durable();
}

}  // namespace strom::server
