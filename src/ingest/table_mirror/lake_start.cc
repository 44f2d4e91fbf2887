#include "ingest/table_mirror/lake_start.h"

#include "client/lake.h"
#include "ingest/table_mirror/plan.h"
#include "model/mirror_guard.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

// The logs of the source have the IDs before it.
constexpr int32_t kFirstLakeSource = model::kSourceIdsPerPipeline / 2;

}  // namespace

Task<Status> LakeStart::run() {
  LakeProgress& progress = table_.state.lake;
  position_ = progress.position;
  if (progress.step == LakeProgress::Step::kNone) STROM_CO_TRY(co_await choose_snapshot());
  if (progress.step == LakeProgress::Step::kDone) co_return Status();
  const model::TableInfo source = table_.session->source;
  const model::LakeRecord record = STROM_CO_TRY(
      co_await client::LakeClient(source_.connection()).tiered_record(source, source_.deadline()));
  auto history = co_await source_.calls().run(
      [&] { return worker_.lake().open_history(source, record, progress.snapshot); });
  if (history.code() == ErrorCode::kLakeSnapshotNotExist)
    co_return co_await table_.restart_rebuild(history.error().message);
  if (!history.ok()) co_return in_context(history.error(), "failed to read the lake of {}", table_.path);
  const Status copied = co_await copy_parts(**history);
  if (writer_ != nullptr) co_await writer_->close();
  writer_.reset();
  position_ = progress.position;
  (void)co_await source_.calls().run([&] {
    history->reset();
    return Status();
  });
  co_return copied;
}

// The coordinator drops the successor before any later removal of rows, so only an earlier one matters here.
Task<Status> LakeStart::choose_snapshot() {
  model::TableInfo source = table_.session->source;
  for (const async::Deadline until = source_.deadline(); !source.refill.is_rebuilt;) {
    if (until.passed(worker_.loop()) || table_.stopping())
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the retention of {} to pause",
                           table_.path);
    co_await worker_.pause(Millis(50));
    source = STROM_CO_TRY(co_await source_.find(table_.path)).value_or(source);
  }
  const TablePlan plan = STROM_CO_TRY(co_await plan_table(source_, source, {}));
  if (!plan.refusal().empty()) co_return Error{ErrorCode::kInvalidTable, plan.refusal()};
  LakeProgress progress{.step = LakeProgress::Step::kDone};
  if (source.options.lake_enabled && !source.has_primary_key()) {
    const model::LakeRecord record = STROM_CO_TRY(
        co_await client::LakeClient(source_.connection()).tiered_record(source, source_.deadline()));
    if (!record.offsets_error.empty()) co_return Error{ErrorCode::kUnknownServerError, record.offsets_error};
    if (record.node.latest() != nullptr) progress = {LakeProgress::Step::kCopying, record.node.latest()->id};
    table_.state.estimated_rows = 0;
    for (const SourcePartition& partition : STROM_CO_TRY(co_await source_.partitions(source))) {
      for (size_t i = 0; i < partition.offsets.size(); ++i) {
        const auto tiered = record.offsets.find(partition.bucket(source.table_id, i));
        const model::Offset first =
            tiered != record.offsets.end() ? tiered->second : partition.offsets[i].start;
        if (tiered != record.offsets.end())
          progress.offsets[model::shard_name(static_cast<int32_t>(i), partition.name())] = first.value;
        table_.state.estimated_rows += std::max<int64_t>(partition.offsets[i].end - first, 0);
      }
    }
  }
  table_.state.lake = std::move(progress);
  co_return co_await table_.store();
}

Task<Status> LakeStart::copy_parts(LakeHistory& history) {
  const std::vector<LakeHistory::Part>& parts = history.parts();
  LakeProgress& progress = table_.state.lake;
  int64_t rows = 0;
  for (const LakeHistory::Part& part : parts) rows += part.rows;
  table_.state.estimated_rows += rows - std::exchange(progress.rows, rows);
  for (size_t part = progress.part; part < parts.size(); ++part) {
    STROM_CO_TRY(co_await copy_part(history, part));
    const bool ends_partition =
        part + 1 == parts.size() || parts[part + 1].partition != parts[part].partition;
    if (ends_partition || table_.now() >= table_.session->next_checkpoint)
      STROM_CO_TRY(co_await store(part + 1));
    if (!ends_partition) continue;
    co_await writer_->close();
    writer_.reset();
  }
  progress.step = LakeProgress::Step::kDone;
  co_return co_await table_.store();
}

// After an interruption, the writer skips the rows that its buckets have.
Task<Status> LakeStart::copy_part(LakeHistory& history, size_t part) {
  const LakeHistory::Part& place = history.parts()[part];
  const int32_t sources = std::min(table_.session->source.bucket_count, kFirstLakeSource);
  const model::SourceId first = table_.source_id(kFirstLakeSource);
  if (writer_ == nullptr) {
    const client::SourceWriterOptions options{
        .memory = worker_.memory(),
        .partition = place.partition,
        .mirror = client::SourceMirror{model::mirror_number(worker_.pipeline().id), first, sources}};
    writer_ = STROM_CO_TRY(co_await client::SourceWriter::open(worker_.connection(), table_.target_path,
                                                               options, worker_.deadline()));
    if (writer_->table().table_id.value != table_.state.target_id)
      co_return make_error(client::kSourceMustReplay, "table {} was recreated", table_.target_path);
  }
  const model::SourceId source(first.value +
                               ((place.bucket < 0 ? static_cast<int32_t>(part) : place.bucket) % sources));
  while (!table_.stopping()) {
    const std::vector<format::RowValue> rows =
        STROM_CO_TRY(co_await source_.calls().run([&] { return history.read(part); }));
    if (rows.empty()) co_return Status();
    if (writer_->full()) STROM_CO_TRY(co_await writer_->wait_for_room(worker_.deadline()));
    for (const format::RowValue& row : rows)
      STROM_CO_TRY(writer_->write({source, model::SourcePosition(++position_)}, row));
  }
  co_return make_error(ErrorCode::kNetwork, "the worker is stopping");
}

Task<Status> LakeStart::store(size_t next_part) {
  STROM_CO_TRY(co_await writer_->checkpoint(worker_.deadline()));
  table_.state.copied_rows += pending_rows();
  table_.state.lake.part = next_part;
  table_.state.lake.position = position_;
  co_return co_await table_.store();
}

}  // namespace strom::ingest::table_mirror
