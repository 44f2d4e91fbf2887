#include "ingest/database/mirror.h"

#include "client/admin.h"
#include "client/lookuper.h"

namespace strom::ingest::database {

namespace {

Status check_usable_target(const model::TableInfo& target, const SourceTable& table) {
  STROM_TRY(check_same_key(target.schema, table));
  if (target.is_partitioned() || target.options.merge_engine ||
      target.options.delete_behavior.value_or(model::DeleteBehavior::kAllow) != model::DeleteBehavior::kAllow)
    return make_error(kTableBroken, "the target has partitions or a merge engine, or does not allow deletes");
  return {};
}

}  // namespace

model::SourcePoint Mirror::point(model::SourcePosition count) const {
  return {model::SourceId(worker_.pipeline().first_source_id), count};
}

model::SourcePosition Mirror::initial_count() const {
  return writer_->initial_positions().highest(point({}).source);
}

async::Task<Result<model::SourcePosition>> Mirror::create(TableState state, SourceTable table) {
  const model::Schema wanted = STROM_CO_TRY(target_schema(table));
  std::optional<model::TableInfo> target = STROM_CO_TRY(co_await find_target(worker_, state.target));
  if (!target) target = STROM_CO_TRY(co_await create_target(worker_, state.target, wanted));
  if (const Status usable = check_usable_target(*target, table); !usable.ok()) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "{}; run `strom table drop {}`, then `strom ingest resume {}`",
                         usable.error().message, target->path, worker_.pipeline().name);
  }
  target = STROM_CO_TRY(co_await clear_columns(*target, table, state.replace));
  STROM_CO_TRY(co_await open(state));
  STROM_CO_TRY(co_await writer_->refresh_schema(target->schema_id, worker_.deadline()));
  model::ColumnChanges changes = STROM_CO_TRY(changes_to_hold(schema(), wanted.columns()));
  STROM_CO_TRY(co_await alter(std::move(changes)));
  // An earlier worker may have checkpointed an era in which it has not written yet.
  const int64_t era = model::era_of(std::max(initial_count(), state.count)) + 1;
  if (era > model::kMaxSourceEra) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the table has reached the limit of {} resyncs; create a new pipeline",
                         model::kMaxSourceEra);
  }
  co_return model::era_start(era);
}

async::Task<Status> Mirror::open(TableState state) {
  STROM_CHECK(!is_open(), "a mirror is opened once");
  client::SourceWriterOptions options{.checkpoint = state.buckets, .memory = worker_.memory()};
  writer_ = STROM_CO_TRY(co_await client::SourceWriter::open(worker_.connection(),
                                                             {worker_.pipeline().database, state.target},
                                                             std::move(options), worker_.deadline()));
  if (state.phase < Phase::kCopying) co_return Status();
  co_return co_await writer_->advance(point(model::era_start(model::era_of(state.count)) + 1),
                                      worker_.deadline());
}

async::Task<void> Mirror::close() {
  co_await eraser_.close();
  if (key_scanner_) co_await key_scanner_->close();
  if (writer_) co_await writer_->close();
}

async::Task<Result<bool>> Mirror::empty_some(model::SourcePosition count) {
  if (!std::exchange(fenced_, true))
    STROM_CO_TRY(co_await writer_->advance(point(count), worker_.deadline()));
  const bool empty = STROM_CO_TRY(co_await eraser_.erase_some(worker_, *writer_, point(count)));
  if (empty) STROM_CO_TRY(co_await writer_->advance(point(count + 1), worker_.deadline()));
  co_return empty;
}

async::Task<Status> Mirror::copy(model::SourcePosition count, const SourceTable& table,
                                 std::vector<SourceRow> rows) {
  const RowMapper mapper = STROM_CO_TRY(page_mapper(table));
  for (SourceRow& row : rows) {
    if (writer_->full()) STROM_CO_TRY(co_await writer_->wait_for_room(worker_.deadline()));
    STROM_CO_TRY(convert(row, table, mapper, Needed::kAllColumns));
    STROM_CO_TRY(name_row(writer_->copy(point(count), row.values), row.values));
  }
  co_return Status();
}

async::Task<Status> Mirror::compare(const SourceTable& table, std::vector<SourceRow> rows) {
  if (key_scanner_) co_await key_scanner_->close();
  key_scanner_.reset();
  const RowMapper mapper = STROM_CO_TRY(page_mapper(table));
  std::vector<format::RowValue> keys;
  keys.reserve(rows.size());
  const int64_t nulled = nulled_values_;
  for (SourceRow& row : rows) {
    STROM_CO_TRY(convert(row, table, mapper, Needed::kAllColumns));
    nulled_values_ = nulled;  // They were counted when they were written.
    keys.push_back(key_values(row.values, schema()));
  }
  const auto found = STROM_CO_TRY(co_await look_up(std::move(keys)));
  for (size_t i = 0; i < rows.size(); ++i) differences_.compare(rows[i].values, found[i], schema());
  co_return Status();
}

async::Task<Result<std::optional<KeyValues>>> Mirror::next_keys() {
  if (!key_scanner_) {
    STROM_CO_TRY(co_await writer_->flush(worker_.deadline()));
    client::KvScanOptions options{.columns = schema().primary_key(), .page_bytes = 64 << 10, .at_once = 1};
    key_scanner_ = STROM_CO_TRY(co_await client::KvScanner::open(worker_.connection(), writer_->table().path,
                                                                 std::move(options), worker_.deadline()));
  }
  if (key_scanner_->finished()) co_return std::optional<KeyValues>();
  const auto pages =
      STROM_CO_TRY(co_await key_scanner_->poll(async::Deadline::after(worker_.loop(), Millis(50))));
  KeyValues keys;
  for (const client::KvRows& page : pages) {
    KeyValues decoded = STROM_CO_TRY(page.decode());
    std::ranges::move(decoded, std::back_inserter(keys));
  }
  co_return std::optional(std::move(keys));
}

async::Task<Status> Mirror::expect_absent(KeyValues keys) {
  // The stream may have deleted them since the scan began.
  const auto found = STROM_CO_TRY(co_await look_up(std::move(keys)));
  for (const std::optional<format::RowValue>& row : found) {
    if (row) differences_.compare(*row, std::nullopt, schema());
  }
  co_return Status();
}

async::Task<Result<std::vector<std::optional<format::RowValue>>>> Mirror::look_up(KeyValues keys) {
  if (keys.empty()) co_return std::vector<std::optional<format::RowValue>>();
  STROM_CO_TRY(co_await writer_->flush(worker_.deadline()));
  const model::TableInfo& target = writer_->table();
  const auto lookuper = STROM_CO_TRY(
      co_await client::Lookuper::open(worker_.connection(), target.path, {}, worker_.deadline()));
  auto found = co_await lookuper->lookup_all(std::move(keys), worker_.deadline());
  co_await lookuper->close();
  if (lookuper->table().schema_id != target.schema_id ||
      lookuper->columns().size() != schema().columns().size())
    co_return make_error(client::kSourceMustReplay, "table {} was altered concurrently", target.path);
  co_return found;
}

Result<bool> Mirror::apply(model::SourcePosition count, SourceEvent& event) {
  if (count <= applied_) return false;
  STROM_CHECK(mapper_ && definition_, "a definition is adopted before its changes");
  SourceRow& row = event.row;
  const bool deletes = event.kind == SourceEvent::Kind::kDelete;
  const bool moves = !deletes && event.before && !mapper_->same_key(event.before->values, row.values);
  STROM_TRY(convert(row, *definition_, *mapper_, deletes ? Needed::kKey : Needed::kAllColumns));
  Status written;
  if (deletes) {
    written = writer_->remove(point(count), row.values);
  } else if (moves) {
    STROM_CHECK(row.unchanged.empty(), "a source completes a row whose key changes");
    STROM_TRY(convert(*event.before, *definition_, *mapper_, Needed::kKey));
    written = writer_->replace(point(count), event.before->values, row.values);
  } else if (row.unchanged.empty()) {
    written = writer_->write(point(count), row.values);
  } else {
    written = writer_->update(point(count), row.values, mapper_->changed_columns(row));
  }
  STROM_TRY(name_row(std::move(written), row.values));
  if (!differences_.empty()) {
    if (deletes) row.unchanged.clear();
    const std::vector<int32_t> columns = mapper_->changed_columns(row);
    differences_.overwrite(row.values, columns, schema());
    if (moves) differences_.overwrite(event.before->values, columns, schema());
  }
  applied_ = count;
  return true;
}

Status Mirror::name_row(Status written, const format::RowValue& row) const {
  if (written.code() != ErrorCode::kCorruptRecord && written.code() != ErrorCode::kRecordTooLarge)
    return written;
  return reword(written.error(), "failed to write the row with {}: {}; correct it in the source and run {}",
                key_text(row, schema()), written.error().message,
                resync_command(worker_.pipeline(), writer_->table().path.table));
}

}  // namespace strom::ingest::database
