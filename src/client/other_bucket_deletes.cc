#include "client/other_bucket_deletes.h"

#include "client/lookuper.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using format::RowValue;

UpsertWriter::OtherBucketDeletes::OtherBucketDeletes(Connection& connection, model::TableInfo table,
                                                     const UpsertOptions& options)
    : connection_(connection), table_(std::move(table)), options_{options.columns, options.overwrite} {
  options_.writer.batch_bytes = std::min(options_.writer.batch_bytes, options.writer.batch_bytes);
  options_.writer.create_partitions = false;
  options_.writer.short_lived = true;
  options_.writer.step_timeout = options.writer.step_timeout;
  for (const std::string& name : table_.schema.primary_key())
    positions_.push_back(table_.schema.index_of(name).value());
}

void UpsertWriter::OtherBucketDeletes::add(RowValue row) {
  RowValue& key = keys_.emplace_back();
  for (const size_t position : positions_) key.fields.push_back(std::move(row.fields[position]));
}

Task<Status> UpsertWriter::OtherBucketDeletes::flush(Deadline deadline) {
  if (keys_.empty()) co_return Status();
  if (const auto& step = options_.writer.step_timeout)
    deadline.at = std::max(deadline.at, Deadline::after(connection_.loop(), step()).at);
  const uint64_t end = flushed_ + keys_.size();
  Keys stored = STROM_CO_TRY(co_await stored_among(keys_, deadline));
  if (!stored.empty()) STROM_CO_TRY(co_await remove(std::move(stored), deadline));
  if (end <= flushed_) co_return Status();
  STROM_CHECK(end - flushed_ <= keys_.size(), "deletes of {} were dropped before their flush", table_.path);
  keys_.erase(keys_.begin(), keys_.begin() + static_cast<ptrdiff_t>(end - flushed_));
  flushed_ = end;
  co_return Status();
}

// A user who may only write gets all keys.
Task<Result<std::vector<RowValue>>> UpsertWriter::OtherBucketDeletes::stored_among(Keys keys,
                                                                                   Deadline deadline) {
  if (!may_read_) co_return keys;
  const LookupOptions options{.columns = table_.schema.primary_key(), .buckets = KeyBuckets::kOther};
  const auto lookuper = STROM_CO_TRY(Lookuper::make(connection_, table_, options));
  const auto found = co_await lookuper->lookup_all(keys, deadline);
  co_await lookuper->close();
  if (found.code() == ErrorCode::kAuthorization) {
    may_read_ = false;
    co_return keys;
  }
  if (!found.ok()) co_return found.error();
  Keys stored;
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*found)[i]) stored.push_back(std::move(keys[i]));
  }
  co_return stored;
}

// A writer of its own keeps these deletes out of the first one's totals and repeatable batches.
Task<Status> UpsertWriter::OtherBucketDeletes::remove(Keys keys, Deadline deadline) {
  for (RowValue& key : keys) {
    std::vector<format::Value> row(table_.schema.columns().size());
    for (size_t i = 0; i < positions_.size(); ++i) row[positions_[i]] = std::move(key.fields[i]);
    key.fields = std::move(row);
  }
  const auto writer = STROM_CO_TRY(co_await start(connection_, table_, options_, deadline));
  writer->to_other_buckets_ = true;
  Status removed = co_await writer->remove_rows(std::move(keys), deadline);
  if (removed.ok()) removed = co_await writer->flush(deadline);
  co_await writer->close();
  co_return removed;
}

}  // namespace strom::client
