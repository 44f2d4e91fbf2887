// The writing half of KvTablet: puts, and lookups that insert what is not there.

#include "kv/indexes.h"
#include "kv/kv_tablet_call.h"
#include "kv/merge/engines.h"
#include "kv/put_condition.h"
#include "kv/put_merge.h"

namespace strom::kv {

using async::Task;
using format::KvRecord;
using model::Offset;

namespace {

// Rows that have the columns of their keys, and null in all others.
class KeyRows {
 public:
  Status add(const Table& table, ByteView key) {
    if (table.info()->is_partitioned()) {
      return make_error(ErrorCode::kInvalidTable,
                        "insert-if-not-exists is not supported for the partitioned table {}: lookup keys "
                        "lack the partition columns",
                        table.info()->path);
    }
    format::RowValue key_values = STROM_TRY(table.keys().decode(key));
    model::DataType type = table.schemas().latest().row_type;
    format::RowValue row;
    row.fields.resize(type.fields.size());
    // An id that the server gives is not there yet, though it may be NOT NULL.
    for (model::DataField& field : type.fields) field.type.nullable = true;
    for (size_t i = 0; i < key_values.fields.size(); ++i)
      row.fields[static_cast<size_t>(table.key_columns()[i])] = std::move(key_values.fields[i]);
    rows_.push_back(STROM_TRY(format::encode_row(table.rows()->format, type, row)));
    records_.push_back({.key = key, .row = rows_.back()});
    return {};
  }
  const std::vector<KvRecord>& records() const { return records_; }

 private:
  std::deque<Buffer> rows_;
  std::vector<KvRecord> records_;
};

Result<std::shared_ptr<const Merger>> merger_of_put(Table& table, const PutRequest& request,
                                                    std::vector<int32_t> targets) {
  // With a TTL by write time, an equal row may be one that the source has inserted again after its expiry.
  if (request.overwrite && request.source && request.source->mirror != 0 && targets.empty() &&
      table.info()->options.merge_engine == model::MergeEngine::kFirstRow &&
      !table.values()->tags_commit_time())
    return std::shared_ptr<const Merger>(make_mirrored_first_row_merger(table.written_rows().rows()));
  return table.merger({.target_columns = std::move(targets), .overwrite = request.overwrite});
}

}  // namespace

Status KvTablet::make_room(size_t bytes) const {
  // A store that refuses must not fill the memory that other tables' puts need (D-61).
  const BufferBudget& budget = around_.buffers;
  const bool full = budget.used_bytes > 0 && budget.used_bytes + bytes > budget.max_bytes;
  const auto refuses = [this] { return store_->pressure() >= 1 || (indexes_ && indexes_->pressure() >= 1); };
  if (!full && (buffer_.empty() || !refuses())) return {};
  ++around_.buffers.refused_puts;
  return make_error(ErrorCode::kStorageBackpressure,
                    "write backpressure on bucket {}: {}; retry at a lower rate", log_.bucket(),
                    full ? "the pre-write buffer is full of rows waiting for replication or the disk"
                         : "the disk can't keep up");
}

// As of the end of the log, appends in flight included. Only with the turn: nothing newer comes meanwhile.
Task<Result<StoredValues>> KvTablet::read_newest(std::span<const HashedKey> keys) {
  StoredValues values(keys.size());
  const std::vector<size_t> places = buffer_.read(keys, values);
  if (places.empty()) co_return values;
  const std::vector<HashedKey> missing = at_places(keys, places);
  StoredValues found = STROM_CO_TRY(co_await read_store(missing, Remember::kNo));
  if (places.size() == keys.size()) co_return found;
  for (size_t i = 0; i < places.size(); ++i) values[places[i]] = std::move(found[i]);
  co_return values;
}

void KvTablet::discard_reserved_ids() { ids_ = IdPool(); }

Task<Status> KvTablet::reserve_ids(int64_t count) {
  const int64_t missing = count - ids_.available();
  if (missing <= 0) co_return Status();
  const std::shared_ptr<Table> table = spec_.table;
  const model::Column& column = *table->id_column();
  const int64_t segment = table->info()->options.auto_increment_cache_size;
  const int64_t size = ((missing - 1) / segment + 1) * segment;
  const IdRange reserved = STROM_CO_TRY(co_await around_.ids.reserve_ids(spec_.path.path, column.id, size));
  const IdRange range = within(column.type.root, reserved);
  if (range.end - range.next < missing) {
    co_return make_error(
        ErrorCode::kInvalidTable,
        "auto-increment column {} of table {} would overflow INT: {} IDs are needed, and the next is {}",
        column.name, spec_.path, missing, range.next);
  }
  ids_.add(range);
  co_return Status();
}

// What a merge made, in memory of its own: with the request and the rows that were there before, a put needs
// several times as much, and many may wait for the disk.
struct KvTablet::Write {
  Buffer batch;          // of the changelog
  ChangeCopier changes;  // of the state
  int64_t added_rows;
  async::Turns::Turn turn;
  std::optional<model::SourcePosition> follows = std::nullopt;
  bool may_resume = false;
};

Result<KvTablet::Write> KvTablet::written(const PutMerge& merge, ChangelogBuilder changelog,
                                          async::Turns::Turn turn) {
  Write write{STROM_TRY(std::move(changelog).finish()), {}, merge.added_rows(), std::move(turn)};
  merge.copy_changes(write.changes);
  return write;
}

// The turn ends when the log has given it offsets.
Task<Result<log::AppendResult>> KvTablet::append(Write write) {
  Slice batch = Slice::own(std::move(write.batch));
  // The log stamps the batch in place before it calls back.
  const Slice stamped = spec_.table->values()->tags_commit_time() ? batch : Slice();
  auto planned = [&](Offset, Offset next) {
    if (!stamped.empty())
      write.changes.set_tags(format::LogBatchView::parse(stamped.view()).value().commit_timestamp().value);
    newest_.applied = next;
    if (newest_.row_count) *newest_.row_count += write.added_rows;
    newest_.ids = ids_.current();
    const size_t before = buffer_.bytes();
    buffer_.add(std::move(write.changes).finish(newest_));
    track_buffer(before);
    write.turn.end();
  };
  co_return co_await log_.append_as_leader(
      std::move(batch),
      {.check_crc = false, .planned = planned, .follows = write.follows, .may_resume = write.may_resume});
}

Task<Result<KvTablet::Write>> KvTablet::merge(PutRequest request) {
  const auto batch = STROM_CO_TRY(parse_put(request.records.view()));
  const std::vector<KvRecord> records = STROM_CO_TRY(not_retriable(batch.records()));

  async::Turns::Turn turn = co_await turns_.next();
  STROM_CO_TRY(usable());
  // The turn keeps other batches out until this one has its offsets.
  if (request.source && request.source->source_end)
    STROM_CO_TRY(log_.sources().check_end(batch.writer(), *request.source->source_end));
  STROM_CO_TRY(make_room(request.records.size()));
  const std::shared_ptr<Table> table = spec_.table;
  STROM_CO_TRY(check_schema(*table, batch.schema()));
  auto targets = STROM_CO_TRY(table->newest_positions(batch.schema(), std::move(request.target_columns)));
  const auto merger = STROM_CO_TRY(merger_of_put(*table, request, std::move(targets)));
  const ExpiryCutoff cutoff = table->values()->cutoff(wall_time());
  if (request.condition != nullptr) STROM_CO_TRY(request.condition->bind(table, request.records));
  PutMerge merge(*table, *merger, batch.schema(), records, cutoff, request.routing, request.condition);
  STROM_CO_TRY(co_await reserve_ids(merge.ids_needed()));
  const StoredValues old = STROM_CO_TRY(co_await read_newest(merge.keys_to_read()));
  ChangelogBuilder changelog(table->rows(), batch.writer(), batch.sequence());
  changelog.reserve(records.size(), request.records.size());
  STROM_CO_TRY(not_retriable(merge.run(old, ids_, changelog)));
  Result<Write> write = written(merge, std::move(changelog), std::move(turn));
  if (write.ok() && request.source) write->follows = request.source->follows;
  if (write.ok()) write->may_resume = request.may_resume;
  co_return write;
}

Task<Result<PutResult>> KvTablet::put(PutRequest request) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  PutCondition* const condition = request.condition;
  const auto appended = STROM_CO_TRY(co_await append(STROM_CO_TRY(co_await merge(std::move(request)))));
  if (condition != nullptr && appended.duplicate) condition->defer_to(appended.base_offset);
  co_return PutResult{appended.next_offset, pressure()};
}

// None of the keys has a row. The values are in the order of the keys.
Task<Result<KvTablet::Inserted>> KvTablet::insert_keys(std::vector<ByteView> keys, KeyRouting routing,
                                                       async::Turns::Turn turn) {
  const std::shared_ptr<Table> table = spec_.table;
  KeyRows rows;
  for (ByteView key : keys) STROM_CO_TRY(rows.add(*table, key));
  const auto merger = STROM_CO_TRY(table->merger({.target_columns = table->key_columns()}));
  PutMerge merge(*table, *merger, table->schemas().latest_id(), rows.records(), kNothingExpired, routing);
  STROM_CO_TRY(co_await reserve_ids(merge.ids_needed()));
  ChangelogBuilder changelog(table->rows(), model::kNoWriter, model::kNoSequence);
  const StoredValues none(merge.keys_to_read().size());
  STROM_CO_TRY(merge.run(none, ids_, changelog));
  Inserted inserted;
  for (size_t i = 0; i < keys.size(); ++i) inserted.values.push_back(Slice::own(merge.row_of(i)->encode()));
  Write write = STROM_CO_TRY(written(merge, std::move(changelog), std::move(turn)));
  inserted.end = STROM_CO_TRY(co_await append(std::move(write))).next_offset;
  co_return inserted;
}

Task<Result<KvTablet::Inserted>> KvTablet::lookup_or_insert(std::vector<Slice> keys, KeyRouting routing) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  const std::vector<HashedKey> wanted = keys_in(keys);
  async::Turns::Turn turn = co_await turns_.next();
  STROM_CO_TRY(usable());
  Inserted found{.values = STROM_CO_TRY(co_await read_newest(wanted)), .end = std::nullopt};
  STROM_CO_TRY(value_reader().read_all(found.values));
  std::vector<ByteView> missing;
  std::vector<size_t> places;
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (found.values[i]) continue;
    missing.push_back(wanted[i]);
    places.push_back(i);
  }
  if (missing.empty()) {
    turn.end();
    // What the buffer has may be on its way to the log.
    if (!buffer_.empty()) found.end = newest_.applied;
    if (found.end) STROM_CO_TRY(co_await log_.wait_until_written(*found.end));
    co_return found;
  }
  STROM_CO_TRY(make_room(0));
  Inserted inserted =
      STROM_CO_TRY(not_retriable(co_await insert_keys(std::move(missing), routing, std::move(turn))));
  for (size_t i = 0; i < places.size(); ++i) found.values[places[i]] = std::move(inserted.values[i]);
  found.end = inserted.end;
  co_return found;
}

}  // namespace strom::kv
