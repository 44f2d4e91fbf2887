// strom scan, for lake tables and for the options that need Arrow.
#include <thread>

#include <arrow/array.h>
#include <arrow/builder.h>
#include <arrow/record_batch.h>
#include <unistd.h>

#include "async/resource_limits.h"
#include "batch_sink.h"
#include "cli/data/scan_arguments.h"
#include "cli/data/topic_view.h"
#include "client/row_mapping.h"
#include "columnar/arrow_status.h"
#include "format/change_type.h"
#include "last_rows.h"
#include "query_source.h"
#include "scan/union_scan.h"
#include "subcommands.h"
#include "text/progress.h"
#include "topic_codec.h"

namespace strom::app {

namespace {

constexpr size_t kMaxScanThreads = 8;  // the output is written by one at a time
constexpr Millis kFollowPause{100};
constexpr std::array kMetadataColumns{columnar::kBucketColumn, columnar::kOffsetColumn,
                                      columnar::kTimestampColumn};

Result<std::shared_ptr<arrow::Array>> change_names(const arrow::Array& changes) {
  arrow::StringBuilder names;
  for (int64_t row = 0; row < changes.length(); ++row) {
    const auto change = static_cast<format::ChangeType>(changes.data()->GetValues<int8_t>(1)[row]);
    STROM_TRY(columnar::from_arrow(names.Append(std::string_view(change_text(change)))));
  }
  return columnar::from_arrow(names.Finish());
}

// Also takes the headers of a topic, which are a list of structs.
format::Value record_cell(const arrow::Array& column, int64_t row) {
  if (column.type_id() != arrow::Type::LIST || column.IsNull(row)) return columnar::value_at(column, row);
  const auto headers = std::static_pointer_cast<arrow::StructArray>(
      static_cast<const arrow::ListArray&>(column).value_slice(row));
  format::ArrayValue cell;
  for (int64_t i = 0; i < headers->length(); ++i) {
    cell.elements.emplace_back(format::RowValue{
        {columnar::value_at(*headers->field(0), i), columnar::value_at(*headers->field(1), i)}});
  }
  return cell;
}

// Passes the batches of a topic to the sink of its view.
class TopicBatchSink final : public BatchSink {
 public:
  TopicBatchSink(TopicView& view, const model::Schema& table, const arrow::Schema& printed) {
    std::vector<model::Column> columns;
    for (const std::string& name : printed.field_names()) {
      const model::Column* own = table.find(name);
      columns.push_back({name, own != nullptr                       ? own->type
                               : name == columnar::kBucketColumn    ? model::DataType::integer()
                               : name == columnar::kOffsetColumn    ? model::DataType::big_int()
                               : name == columnar::kTimestampColumn ? model::DataType::timestamp_ltz(3)
                                                                    : model::DataType::string()});
    }
    sink_ = view.open_sink(std::move(columns));
  }

  Status write(const arrow::RecordBatch& batch) override {
    std::vector<format::RowValue> rows(static_cast<size_t>(batch.num_rows()));
    for (const auto& column : batch.columns()) {
      for (size_t row = 0; row < rows.size(); ++row)
        rows[row].fields.push_back(record_cell(*column, static_cast<int64_t>(row)));
    }
    return sink_->write(std::move(rows));
  }
  Status finish() override { return sink_->finish(); }

 private:
  std::unique_ptr<RowSink> sink_;
};

// The scan returns the printed columns first, then those that only --where and --last need.
class ScanPrinter {
 public:
  ScanPrinter(const ScanArguments& arguments, const scan::Source& source, model::TableInfo table,
              TopicView* view)
      : arguments_(arguments),
        source_(source),
        view_(view),
        request_{.table = std::move(table), .ordered = true, .resumable = arguments.print.follow},
        left_(arguments.print.limit == 0 ? INT64_MAX : std::min<uint64_t>(arguments.print.limit, INT64_MAX)) {
  }

  Status run() {
    STROM_TRY(make_request());
    scan_ = STROM_TRY(scan::UnionScan::open(source_, request_));
    arrow::FieldVector fields = scan_->schema()->fields();
    fields.resize(printed_columns_);
    if (arguments_.print.changes) fields[0] = fields[0]->WithType(arrow::utf8());
    schema_ = arrow::schema(std::move(fields));
    if (view_ != nullptr && view_->decodes()) {
      sink_ = std::make_unique<TopicBatchSink>(*view_, request_.table.schema, *schema_);
    } else {
      sink_ = STROM_TRY(open_batch_sink(arguments_.print.output, schema_));
    }
    STROM_TRY(arguments_.last > 0 ? print_last() : print_all());
    while (arguments_.print.follow && left_ > 0) {
      if (view_ != nullptr) view_->warn();
      const auto begin = std::chrono::steady_clock::now();
      const bool more = STROM_TRY(scan_->resume());
      const auto listing = std::chrono::steady_clock::now() - begin;  // long with many partitions
      if (more) STROM_TRY(print_all());
      if (!more) std::this_thread::sleep_for(kFollowPause + listing);
    }
    return sink_->finish();
  }

 private:
  bool view_filters() const { return view_ != nullptr && view_->filters(); }

  size_t position_of(const std::string& column) {
    std::vector<std::string>& columns = request_.columns;
    const auto position = static_cast<size_t>(std::ranges::find(columns, column) - columns.begin());
    if (position == columns.size()) columns.push_back(column);
    return position;
  }

  Status make_request() {
    const model::TableInfo& table = request_.table;
    request_.columns = arguments_.columns;
    if (request_.columns.empty()) {
      for (const model::Column& column : table.schema.columns()) request_.columns.push_back(column.name);
    }
    if (arguments_.print.changes) request_.columns.insert(request_.columns.begin(), columnar::kChangeColumn);
    if (arguments_.metadata)
      std::ranges::for_each(kMetadataColumns, [&](const char* name) { position_of(name); });
    printed_columns_ = request_.columns.size();
    if (arguments_.last > 0)
      std::ranges::for_each(kMetadataColumns, [&](const char* name) { position_of(name); });
    std::vector<int32_t> compared{text::kRecordKey, text::kRecordValue, text::kRecordTimestamp,
                                  text::kRecordHeaders};
    if (!view_filters()) {
      request_.filter = STROM_TRY(scan_filter(arguments_, table)).value_or(request_.filter);
      const auto own = STROM_TRY(client::compared_columns(request_.filter, table));
      compared.assign(own.begin(), own.end());
    }
    for (const int32_t column : compared)
      compared_[column] = static_cast<int>(position_of(table.schema.columns()[column].name));
    request_.buckets.insert(arguments_.buckets.begin(), arguments_.buckets.end());
    request_.partitions = STROM_TRY(parse_partition(arguments_.partition));
    request_.changelog = arguments_.print.changes && arguments_.from != kFromSnapshot;
    request_.from = STROM_TRY(scan_position(arguments_));
    request_.as_of_ms = STROM_TRY(scan_time(arguments_, model::Timestamp(source_.runtime.clock().wall_ms())));
    request_.lake_only = arguments_.lake_only;
    request_.lake_snapshot = arguments_.lake_snapshot;
    if (arguments_.last > 0 && compared_.empty()) {
      request_.from = client::Position::offset(model::Offset(-static_cast<int64_t>(arguments_.last)));
    }
    return {};
  }

  Result<columnar::Batch> matching(const columnar::Batch& batch) const {
    if (compared_.empty()) return batch;
    format::RowValue values;
    values.fields.resize(request_.table.schema.columns().size());
    const arrow::ArrayVector& columns = batch->columns();
    std::vector<int32_t> kept;
    for (int32_t row = 0; row < batch->num_rows(); ++row) {
      for (const auto& [column, position] : compared_) {
        values.fields[column] = record_cell(*columns[position], row);
      }
      if (view_filters() ? view_->matches(values.fields) : request_.filter.matches(values))
        kept.push_back(row);
    }
    return columnar::take(batch, kept);
  }

  // False once the limit is reached.
  Result<bool> print(const columnar::Batch& all) {
    const columnar::Batch batch = all->Slice(0, static_cast<int64_t>(left_));
    if (batch->num_rows() == 0) return left_ > 0;
    arrow::ArrayVector columns = batch->columns();
    columns.resize(printed_columns_);
    if (arguments_.print.changes) columns[0] = STROM_TRY(change_names(*columns[0]));
    STROM_TRY(sink_->write(*arrow::RecordBatch::Make(schema_, batch->num_rows(), std::move(columns))));
    left_ -= static_cast<uint64_t>(batch->num_rows());
    printed_rows_ += static_cast<uint64_t>(batch->num_rows());
    if (isatty(STDOUT_FILENO) != 1) progress_.show(printed_rows_, std::nullopt);
    return left_ > 0;
  }

  Status print_all() {
    return scan_->read(threads_, [&](const columnar::Batch& batch) -> Result<bool> {
      return print(STROM_TRY(matching(batch)));
    });
  }

  Result<LastRows> collect_last() {
    LastRows last(arguments_.last);
    rows_by_bucket_.clear();
    const auto bucket_column = static_cast<int>(position_of(columnar::kBucketColumn));
    STROM_TRY(scan_->read(threads_, [&](const columnar::Batch& batch) -> Result<bool> {
      const auto* buckets = batch->column_data(bucket_column)->GetValues<int32_t>(1);
      for (int64_t row = 0; row < batch->num_rows(); ++row) ++rows_by_bucket_[buckets[row]];
      STROM_TRY(last.add(STROM_TRY(matching(batch))));
      return true;
    }));
    return last;
  }

  // Markers, aborted records and compaction leave a topic's offsets without rows. Returns whether a bucket
  // gave too few rows, and has offsets before those that were read.
  Result<bool> needs_earlier_offsets() {
    const model::PhysicalTablePath path{request_.table.path, std::nullopt};
    const auto starts = STROM_TRY(source_.ask(&client::Admin::offsets, path, client::Position::earliest()));
    const auto ends = STROM_TRY(source_.ask(&client::Admin::offsets, path, client::Position::latest()));
    const bool has_lake = source_.use_lake && request_.table.options.lake_enabled;
    for (size_t i = 0; i < std::min(starts.size(), ends.size()); ++i) {
      const auto bucket = static_cast<int32_t>(i);
      if (!request_.buckets.empty() && !request_.buckets.contains(bucket)) continue;
      const int64_t offsets = ends[i].value - (has_lake ? 0 : starts[i].value);
      if (rows_by_bucket_[bucket] < arguments_.last && offsets > -request_.from.value) return true;
    }
    return false;
  }

  Status print_last() {
    LastRows last = STROM_TRY(collect_last());
    const model::TableInfo& table = request_.table;
    while (table.is_topic() && compared_.empty() && request_.from.value < 0) {
      if (!STROM_TRY(needs_earlier_offsets())) break;
      request_.from.value = std::max(request_.from.value, -(INT64_MAX / 8)) * 8;
      scan_ = STROM_TRY(scan::UnionScan::open(source_, request_));
      last = STROM_TRY(collect_last());
    }
    // Counting back from the end skips the partitions that only the lake holds.
    if (!last.full() && compared_.empty() && table.is_partitioned() && table.options.lake_enabled) {
      request_.from = client::Position::earliest();
      scan_ = STROM_TRY(scan::UnionScan::open(source_, request_));
      last = STROM_TRY(collect_last());
    }
    if (const columnar::Batch rows = STROM_TRY(last.take())) STROM_TRY(print(rows));
    return {};
  }

  const ScanArguments& arguments_;
  const scan::Source& source_;
  TopicView* const view_;  // may be null
  const size_t threads_ = std::min(async::read_resource_limits().cpu_cores, kMaxScanThreads);
  scan::ScanRequest request_;
  size_t printed_columns_ = 0;
  std::map<int32_t, int> compared_;             // position in the table -> position in the scan
  std::map<int32_t, uint64_t> rows_by_bucket_;  // of the last collect_last()
  uint64_t left_;
  uint64_t printed_rows_ = 0;
  std::unique_ptr<scan::UnionScan> scan_;
  columnar::SchemaPtr schema_;
  std::unique_ptr<BatchSink> sink_;
  text::Progress progress_{"read"};
};

Status run_union_scan(const ScanArguments& arguments, Session& session) {
  model::TableInfo table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  STROM_TRY(validate_scan(arguments, table));
  ingest::topic::RecordCodec codec = STROM_TRY(open_record_codec(arguments.registry, session));
  const auto view = STROM_TRY(TopicView::open(arguments, table, codec.decoder()));
  if (view != nullptr && !needs_union_scan(arguments, table, session))
    return scan_on_servers(arguments, table, session, view.get());
  scan::Source source =
      STROM_TRY(query_source(session, arguments.server, {arguments.config, arguments.settings}));
  source.use_lake = !arguments.no_lake;
  const Status printed = ScanPrinter(arguments, source, std::move(table), view.get()).run();
  if (view != nullptr) view->warn();
  return printed;
}

}  // namespace

Command add_union_scan_command(CLI::App& app) {
  auto arguments = std::make_shared<ScanArguments>();
  return with_session(add_scan_options(app, *arguments), arguments, run_union_scan).second;
}

}  // namespace strom::app
