// How a Sink gives a column another decimal scale, which no ALTER TABLE can do. It adds a column, copies the
// values, and swaps the names, so readers never see missing values. The record that needs the scale is added
// afterwards, so its replay repeats an interrupted copy.
#include "client/kv_scanner.h"
#include "ingest/target_indexes.h"
#include "ingest/topic/sink.h"
#include "model/sequence_groups.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

// The copies have the last source ID of the pipeline.
constexpr int32_t kRescalingSource = model::kSourceIdsPerPipeline - 1;

struct ColumnCopy {
  size_t from = 0;
  size_t to = 0;
  model::SourcePoint at;
};

Task<Status> copy_values(Worker& worker, client::KvScanner& scanner, client::SourceWriter& writer,
                         ColumnCopy copy) {
  if (scanner.table().schema_id != writer.table().schema_id)
    co_return make_error(ErrorCode::kNetwork, "the table's columns are changing");
  const model::Column& from = scanner.columns()[copy.from];
  const model::Column& to = scanner.columns()[copy.to];
  while (!scanner.finished()) {
    if (worker.stopping()) co_return make_error(ErrorCode::kNetwork, "the worker is stopping");
    const auto pages = STROM_CO_TRY(co_await scanner.poll(async::Deadline::after(worker.loop(), kPollWait)));
    for (const client::KvRows& page : pages) {
      std::vector<format::RowValue> rows = STROM_CO_TRY(page.decode());
      for (format::RowValue& row : rows) {
        Result<format::Value> value = convert_to(row.fields[copy.from], from.type, to.type);
        if (!value.ok()) {
          co_return make_error(kTableStops, "column '{}' cannot become {}: {}; rename it", from.name, to.type,
                               value.error().message);
        }
        if (*value == row.fields[copy.to]) continue;
        row.fields[copy.to] = *std::move(value);
        if (writer.full()) STROM_CO_TRY(co_await writer.wait_for_room(worker.deadline()));
        STROM_CO_TRY(writer.copy(copy.at, row));
      }
    }
  }
  co_return co_await writer.flush(worker.deadline());
}

}  // namespace

Task<Status> Sink::rescale(model::Column column) {
  if (rows_->table().options.merge_engine || rows_->table().properties.contains(model::kSequenceGroupsKey) ||
      std::ssize(state_.partitions) > kRescalingSource) {
    co_return make_error(kTableStops,
                         "column '{}' must become {}, but this table's rows cannot be rewritten; rename it",
                         column.name, column.type);
  }
  const std::string successor = model::successor_of(column.name);
  model::ColumnChanges changes;
  if (const auto left = columns_.find(successor);
      left && fit_of(column.type, columns_[*left].type) != Fit::kSame)
    changes.drop.push_back(successor);
  STROM_CO_TRY(co_await alter(std::exchange(changes, {})));
  if (!columns_.find(successor)) changes.add.push_back({{successor, column.type}});
  STROM_CO_TRY(co_await alter(std::move(changes)));
  STROM_CO_TRY(co_await copy_column(column.name, successor));
  state_.rescaled_column = column.name;
  STROM_CO_TRY(co_await store());
  co_return co_await swap_rescaled();
}

// One ALTER TABLE cannot use a name twice, so the checkpoint names the column until both are done.
Task<Status> Sink::swap_rescaled() {
  const std::string name = state_.rescaled_column;
  const std::string aside = model::replaced_name(columns_.schema(), name);
  const std::vector<model::RenameColumn> steps{{name, aside}, {model::successor_of(name), name}};
  for (const model::RenameColumn& step : steps) {
    if (columns_.find(model::successor_of(name)) && columns_.find(step.from))
      STROM_CO_TRY(co_await alter({.rename = {step}}));
  }
  co_await move_indexes_to_successors(worker_, rows_->table(), std::vector<int32_t>());
  state_.rescaled_column.clear();
  co_return co_await store();
}

// The position moves before and after the copy, which fences the copies of earlier workers.
Task<Status> Sink::copy_column(std::string from, std::string to) {
  if (!columns_.find(from) || !columns_.find(to))
    co_return make_error(ErrorCode::kNetwork, "the table's columns are changing");
  const model::SourceId source(worker_.pipeline().first_source_id + kRescalingSource);
  for (const client::BucketSources& bucket : rows_->initial_positions().buckets)
    rescaled_ = std::max(rescaled_, bucket.position(source));
  const ColumnCopy copy{*columns_.find(from), *columns_.find(to), {source, rescaled_ + 1}};
  rescaled_ = rescaled_ + 2;
  STROM_CO_TRY(co_await rows_->advance(copy.at, worker_.deadline()));
  const client::KvScanOptions options{.page_bytes = 256 << 10, .at_once = 1};
  const auto scanner = STROM_CO_TRY(co_await client::KvScanner::open(
      worker_.connection(), rows_->table().path, options, worker_.deadline()));
  const Status copied = co_await copy_values(worker_, *scanner, *rows_, copy);
  co_await scanner->close();
  STROM_CO_TRY(copied);
  co_return co_await rows_->advance({source, rescaled_}, worker_.deadline());
}

}  // namespace strom::ingest::topic
