// How a Sink finds the row that a key change has deleted.
#include "format/log_batch.h"
#include "ingest/topic/sink.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

OldRow old_row_of(format::RowValue row, const std::vector<model::Column>& columns) {
  OldRow old;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!row.fields[i].is_null()) old[columns[i].name] = {columns[i].type, std::move(row.fields[i])};
  }
  return old;
}

// Collects the deletions of one key from a changelog whose columns start with the primary key.
struct DeletionSearch {
  const format::RowValue& key;
  model::SourcePoint era_start;  // of the creation's partition; a resync starts all in the same era
  std::optional<format::RowValue> found = std::nullopt;
  // The last deletion is the right one if it is in the creation's partition. Otherwise later changes of the
  // key may have been applied, or earlier ones not yet, so all rows that it was deleted with or has now must
  // agree.
  bool ordered = false;
  bool ambiguous = false;
  std::optional<format::RowValue> current = std::nullopt;

  Status take(const client::LogRows& batch) {
    const auto header = STROM_TRY(format::LogBatchHeader::parse(batch.batch().view()));
    if (!model::SourcePoint::is_source(header.writer)) return {};
    const auto at = model::SourcePoint::of(header.writer, header.sequence);
    if (at.position <= era_start.position) return {};
    for (auto& [change, row] : STROM_TRY(batch.decode_changes())) {
      if (!std::equal(key.fields.begin(), key.fields.end(), row.fields.begin())) continue;
      if (change != format::ChangeType::kDelete) {
        current = std::move(row);
        continue;
      }
      ordered = at.source == era_start.source;
      ambiguous = ambiguous || (found && found != row);
      found = std::move(row);
      current.reset();
    }
    return {};
  }

  bool is_certain() const { return found && (ordered || !ambiguous) && (!current || current == found); }
};

}  // namespace

Task<Result<std::optional<OldRow>>> Sink::current_row(format::RowValue key) {
  STROM_CO_TRY(co_await drain());
  STROM_CO_TRY(co_await rows_->flush(worker_.deadline()));
  if (row_lookuper_ != nullptr && row_lookuper_->table().schema_id < rows_->table().schema_id) {
    co_await row_lookuper_->close();
    row_lookuper_.reset();
  }
  if (row_lookuper_ == nullptr)
    row_lookuper_ = STROM_CO_TRY(
        co_await client::Lookuper::open(worker_.connection(), rows_->table().path, {}, worker_.deadline()));
  auto row = co_await row_lookuper_->lookup(std::move(key), worker_.deadline());
  if (!row.ok()) co_return retried(row.error());
  co_return *row ? std::optional(old_row_of(std::move(**row), row_lookuper_->columns())) : std::nullopt;
}

void Sink::note_key_change(const Message& message, const DebeziumEvent& creation) {
  if (creation.lsn && !may_repeat(message, creation)) state_.key_changes[message.partition] = *creation.lsn;
}

bool Sink::may_repeat(const Message& message, const DebeziumEvent& creation) const {
  const auto last = state_.key_changes.find(message.partition);
  return creation.lsn && last != state_.key_changes.end() && *creation.lsn <= last->second;
}

Task<Result<std::optional<OldRow>>> Sink::deleted_row(const Message& message, const DebeziumEvent& creation) {
  client::ScanOptions options{.columns = columns_.schema().primary_key(), .request_bytes = kFetchBytes};
  for (const std::string& name : creation.omitted) {
    if (columns_.find(name) && std::ranges::count(options.columns, name) == 0)
      options.columns.push_back(name);
  }
  const auto scanner = co_await client::LogScanner::open(worker_.connection(), rows_->table().path,
                                                         std::move(options), worker_.deadline());
  if (!scanner.ok()) co_return retried(scanner.error());
  DeletionSearch search{*creation.other_key, point(message.partition, 0)};
  const auto take = [&](const client::LogRows& batch) { return search.take(batch); };
  STROM_CO_TRY(co_await scan_to_end(worker_, **scanner, take));
  // A repeated deletion may have removed a row that took the key later.
  if (may_repeat(message, creation)) search.ordered = false;
  if (!search.is_certain()) co_return std::optional<OldRow>();
  co_return std::optional(old_row_of(*std::move(search.found), (*scanner)->columns()));
}

}  // namespace strom::ingest::topic
