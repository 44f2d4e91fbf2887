#include "ingest/topic/sink.h"

#include "ingest/target.h"
#include "ingest/topic/history.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

Status write_change(client::SourceWriter& writer, model::SourcePoint at, const Change& change) {
  if (change.kind == Change::Kind::kDelete) return writer.remove(at, change.row);
  if (change.kind == Change::Kind::kUpdate) return writer.update(at, change.row, change.columns);
  return writer.write(at, change.row);
}

}  // namespace

Sink::Sink(Worker& worker, Checkpoints& checkpoints, std::string topic, Mode mode)
    : worker_(worker),
      checkpoints_(checkpoints),
      topic_(std::move(topic)),
      mode_(mode),
      state_(checkpoints.states().at(topic_)) {}

model::SourcePoint Sink::point(size_t partition, int64_t offset) const {
  return point_before(worker_.pipeline().first_source_id, partition, state_.partitions[partition].era,
                      offset);
}

StoredRange Sink::stored(const Writer& writer, size_t partition) const {
  StoredRange range = stored_range(writer.get(), point(partition, 0));
  if (state_.letters_in_doubt) range.complete = 0;
  return range;
}

Task<Status> Sink::sample(std::span<const Message> messages) {
  bool has_first = false;
  for (size_t i = 0; i < messages.size(); ++i) {
    PartitionState& partition = state_.partitions[messages[i].partition];
    const bool ends_run = i + 1 == messages.size() || messages[i + 1].partition != messages[i].partition;
    has_first = has_first || partition.samples.empty();
    if (ends_run || partition.samples.empty()) note_sample(partition, sample_of(messages[i]));
  }
  if (!has_first || state_.own_table >= 0) co_return Status();
  // Nothing else identifies a topic of Kafka, so a sample is stored before a partition's first row.
  co_return co_await store();
}

// A retry skips the rows that were written after the checkpoint, so it needs their samples.
void Sink::keep_samples() {
  TopicState kept = checkpoints_.states().at(topic_);
  if (kept.resync != state_.resync) return;
  for (size_t i = 0; i < std::min(kept.partitions.size(), state_.partitions.size()); ++i) {
    kept.partitions[i].samples = state_.partitions[i].samples;
    kept.partitions[i].latest = state_.partitions[i].latest;
  }
  checkpoints_.put(topic_, kept);
}

Task<Result<const StoredRows*>> Sink::stored_rows(const Message& message) {
  if (!stored_rows_ || !stored_rows_->covers(message.partition, message.offset) ||
      stored_columns_.schema() != columns_.schema()) {
    stored_rows_.reset();
    StoredRows found(state_.partitions, message);
    if (rows_ != nullptr) STROM_CO_TRY(co_await found.read_rows(worker_, rows_->table().path));
    if (letters_ != nullptr) STROM_CO_TRY(co_await found.read_letters(worker_, letters_->table().path));
    stored_rows_ = std::move(found);
    stored_columns_ = columns_;
  }
  co_return &*stored_rows_;
}

bool Sink::replays(const Message& message) const {
  return message.offset <
         std::max(stored(rows_, message.partition).end, stored(letters_, message.partition).end);
}

Task<Result<bool>> Sink::has_row(const Message& message, const Change& update) {
  // An earlier run has checked this, and may have deleted the row since.
  if (replays(message)) co_return true;
  const client::LookupOptions options{.columns = columns_.schema().primary_key(),
                                      .buckets = client::KeyBuckets::kOwn};
  if (lookuper_ == nullptr)
    lookuper_ = STROM_CO_TRY(co_await client::Lookuper::open(worker_.connection(), rows_->table().path,
                                                             options, worker_.deadline()));
  format::RowValue key;
  for (const std::string& name : options.columns)
    key.fields.push_back(update.row.fields[*columns_.find(name)]);
  if (STROM_CO_TRY(co_await lookuper_->lookup(key, worker_.deadline()))) co_return true;
  STROM_CO_TRY(co_await drain());
  STROM_CO_TRY(co_await rows_->flush(worker_.deadline()));
  co_return STROM_CO_TRY(co_await lookuper_->lookup(key, worker_.deadline())).has_value();
}

void Sink::add(const Message& message, Change change) {
  STROM_CHECK(change.kind != Change::Kind::kEvolve, "a record of {} was added before its columns", topic_);
  pending_bytes_ += sizeof(Pending) + change.bytes + change.row.fields.size() * sizeof(format::Value);
  pending_.push_back({message.partition, message.offset, std::move(change)});
}

Task<Status> Sink::add_letter(const Message& message, Error error) {
  if (letters_ahead_.incomplete && message.offset < stored(letters_, message.partition).end) {
    add(message, {});
    co_return Status();
  }
  const int64_t rows_end = state_.letters_in_doubt ? 0 : stored(rows_, message.partition).end;
  if (message.offset < std::max(rows_end, stored(letters_, message.partition).end)) {
    co_return make_error(kTableStops,
                         "the record was valid before a restart, but now fails with: {}; undo the change of "
                         "the table or pipeline",
                         error.message);
  }
  if (letters_ == nullptr) {
    STROM_CO_TRY(co_await create_letter_table(worker_, state_.letter_table));
    STROM_CO_TRY(co_await open_letters());
    if (letters_ == nullptr)
      co_return make_error(ErrorCode::kNetwork, "the new table {} was not found", state_.letter_table);
    STROM_CO_TRY(co_await fence(letters_, 0));
    STROM_CO_TRY(co_await store());
  }
  Status written = co_await letters_->wait_for_room(worker_.deadline());
  const int64_t era = state_.partitions[message.partition].era;
  if (written.ok())
    written = letters_->write(point(message.partition, message.offset + 1), letter_row(message, era, error));
  if (!written.ok()) co_return letter_error(written.error());
  letters_unsynced_ = true;
  add(message, {});
  co_return Status();
}

Task<Status> Sink::sync_letters() {
  if (letters_ == nullptr || !letters_unsynced_) co_return Status();
  const auto positions = co_await letters_->checkpoint(worker_.deadline());
  if (!positions.ok()) co_return letter_error(positions.error());
  state_.letter_positions = positions->to_text();
  letters_unsynced_ = false;
  co_return Status();
}

Task<Status> Sink::drain() {
  if (failure_) co_return *failure_;
  Status status = co_await sync_letters();
  for (const Pending& one : pending_) {
    if (status.ok() && one.change.kind != Change::Kind::kNone) {
      STROM_CHECK(!state_.erasing, "a row of {} precedes the emptying of its table", topic_);
      STROM_CHECK(letters_ == nullptr || !letters_unsynced_, "a row of {} overtakes a dead letter", topic_);
      if (rows_->full()) status = co_await rows_->wait_for_room(worker_.deadline());
      if (status.ok()) status = write_change(*rows_, point(one.partition, one.offset + 1), one.change);
    }
    if (!status.ok()) break;
    state_.partitions[one.partition].next = one.offset + 1;
  }
  pending_.clear();
  pending_bytes_ = 0;
  if (status.ok() && rows_ != nullptr && rows_->failure()) status = *rows_->failure();
  if (!status.ok()) failure_ = status.error();
  co_return status;
}

Task<Result<bool>> Sink::reload() {
  if (rows_ == nullptr) {
    STROM_CO_TRY(co_await open_rows());
    if (rows_ == nullptr) co_return false;
    STROM_CO_TRY(co_await fence(rows_, 0));
    STROM_CO_TRY(co_await store());
    co_return true;
  }
  STROM_CO_TRY(co_await drain());
  const model::SchemaId before = rows_->table().schema_id;
  STROM_CO_TRY(co_await rows_->refresh_schema(before, worker_.deadline()));
  columns_ = Columns(rows_->table().schema);
  co_return rows_->table().schema_id != before;
}

Task<Status> Sink::alter(model::ColumnChanges changes) {
  const auto altered = STROM_CO_TRY(co_await alter_target(worker_, rows_->table(), std::move(changes)));
  STROM_CO_TRY(co_await rows_->refresh_schema(altered.schema_id, worker_.deadline()));
  columns_ = Columns(rows_->table().schema);
  co_return Status();
}

Task<Status> Sink::evolve(Change change) {
  if (STROM_CO_TRY(co_await reload())) co_return Status();
  for (model::Column& column : change.rescaled) STROM_CO_TRY(co_await rescale(std::move(column)));
  if (rows_ != nullptr) co_return co_await alter(std::move(change.evolution));
  model::Schema::Parts parts{.primary_key = std::move(change.key)};
  for (model::AddColumn& added : change.evolution.add) parts.columns.push_back(std::move(added.column));
  model::Schema schema = STROM_CO_TRY(model::Schema::make(std::move(parts)));
  STROM_CO_TRY(co_await create_target(worker_, state_.table, std::move(schema)));
  STROM_CO_TRY(co_await reload());
  co_return Status();
}

Task<Status> Sink::checkpoint() {
  letters_unsynced_ = true;  // This also verifies that they are still there.
  STROM_CO_TRY(co_await drain());
  if (rows_ != nullptr)
    state_.row_positions = STROM_CO_TRY(co_await rows_->checkpoint(worker_.deadline())).to_text();
  bool replaying = false;
  for (size_t i = 0; state_.letters_in_doubt && i < state_.partitions.size(); ++i)
    replaying = replaying || state_.partitions[i].next < stored(rows_, i).end;
  state_.letters_in_doubt = replaying;
  if (std::ranges::none_of(state_.partitions, &PartitionState::rereads)) stored_rows_.reset();
  STROM_CHECK(pending_.empty() && !failure_, "the checkpoint of {} has unwritten records", topic_);
  checkpoints_.put(topic_, state_);
  co_return Status();
}

Task<Status> Sink::store() {
  STROM_CO_TRY(co_await checkpoint());
  co_return co_await checkpoints_.store();
}

Task<void> Sink::close() {
  keep_samples();
  if (lookuper_ != nullptr) co_await lookuper_->close();
  if (row_lookuper_ != nullptr) co_await row_lookuper_->close();
  if (rows_ != nullptr) co_await rows_->close();
  if (letters_ != nullptr) co_await letters_->close();
}

}  // namespace strom::ingest::topic
