#include "sql/direct/direct_streams.h"

#include <set>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>

#include "columnar/arrow_status.h"
#include "format/change_type.h"

namespace strom::sql {

using columnar::Batch;
using columnar::BatchStream;
using columnar::from_arrow;

namespace {

constexpr size_t kPositionBatchRows = 8192;
// The smallest estimate makes DuckDB build its hash table from these records, and never from the files' rows.
constexpr int64_t kHidingRecordsEstimate = 1;

// Parts that cursors take one after another.
struct PartQueue {
  std::shared_ptr<const DirectPlan> plan;
  std::unique_ptr<query::ScanParts> maker;
  std::vector<query::Part> parts = {};
  std::atomic<size_t> taken = 0;
  std::atomic<size_t> finished = 0;

  Result<Batch> next(BatchStream& open) {
    while (true) {
      STROM_TRY(maker->check_running());
      if (!open) {
        const size_t index = taken++;
        if (index >= parts.size()) return Batch();
        open = STROM_TRY(parts[index]());
      }
      Batch batch = STROM_TRY(open());
      if (batch != nullptr && batch->num_rows() > 0) return batch;
      if (batch != nullptr) continue;
      open = nullptr;
      ++finished;
    }
  }
};

Result<std::shared_ptr<PartQueue>> make_queue(const DirectContext& context, std::vector<std::string> columns,
                                              bool dictionaries) {
  query::ScanRequest request = context.plan->request;
  request.columns = std::move(columns);
  request.dictionaries = dictionaries;
  auto queue = std::make_shared<PartQueue>();
  queue->plan = context.plan;
  queue->maker = STROM_TRY(query::ScanParts::make(context.source, std::move(request), &context.cancelled));
  return queue;
}

OpenScan scan_of_queue(const std::shared_ptr<PartQueue>& queue) {
  const size_t count = std::max<size_t>(queue->parts.size(), 1);
  return {.parallelism = count,
          .cursor = [queue]() -> BatchStream {
            return [shared = queue.get(), open = BatchStream()]() mutable { return shared->next(open); };
          },
          .progress = [queue,
                       count] { return static_cast<double>(queue->finished) / static_cast<double>(count); }};
}

// Puts a constant before the batch's columns, and keeps those that are wanted.
Result<Batch> numbered(const arrow::Scalar& number, const Batch& batch, const columnar::SchemaPtr& schema,
                       const std::vector<size_t>& wanted) {
  arrow::ArrayVector columns = batch->columns();
  columns.insert(columns.begin(),
                 STROM_TRY(from_arrow(arrow::MakeArrayFromScalar(number, batch->num_rows()))));
  columns.resize(schema->fields().size());
  return from_arrow(arrow::RecordBatch::Make(schema, batch->num_rows(), std::move(columns))
                        ->SelectColumns({wanted.begin(), wanted.end()}));
}

// The last column has the change types. The second record of an update has the same key as the first.
Result<Batch> without_update_before(const Batch& changes) {
  const auto* types = changes->column_data(changes->num_columns() - 1)->GetValues<int8_t>(1);
  std::vector<int32_t> kept;
  for (int32_t row = 0; row < changes->num_rows(); ++row) {
    if (types[row] != static_cast<int8_t>(format::ChangeType::kUpdateBefore)) kept.push_back(row);
  }
  return columnar::take(changes, kept);
}

// The batches start with the key's columns.
std::vector<query::Part> key_parts(const KeyGroup& group, const query::ScanParts& maker,
                                   const columnar::SchemaPtr& key) {
  std::vector<query::Part> parts;
  if (group.changes) {
    const bool has_types = maker.schema()->num_fields() > key->num_fields();
    parts.emplace_back([log = maker.log(*group.changes, group.from), has_types]() -> Result<BatchStream> {
      BatchStream changes = STROM_TRY(log());
      return has_types ? query::map_batches(std::move(changes), without_update_before) : std::move(changes);
    });
  }
  for (const auto& split : group.with_newer_records)
    parts.emplace_back([split, key] { return split->newer_keys(key); });
  return parts;
}

BatchStream deleted_positions(std::vector<bool> deleted) {
  return [deleted = std::move(deleted), next = size_t{0}]() mutable -> Result<Batch> {
    std::vector<int64_t> positions;
    for (; next < deleted.size() && positions.size() < kPositionBatchRows; ++next) {
      if (deleted[next]) positions.push_back(static_cast<int64_t>(next));
    }
    if (positions.empty()) return Batch();
    const int64_t rows = std::ssize(positions);
    const auto column =
        std::make_shared<arrow::Int64Array>(rows, arrow::Buffer::FromVector(std::move(positions)));
    return arrow::RecordBatch::Make(arrow::schema({arrow::field("n", arrow::int64())}), rows, {column});
  };
}

}  // namespace

DirectStream rest_stream(const DirectContext& context) {
  DirectStream stream{columnar::row_schema(context.plan->request.table.schema.columns())};
  for (const query::PlanStep& step : context.plan->rest) stream.estimated_rows += step.estimated_rows;
  stream.open = [context, schema = stream.schema](const std::vector<size_t>& columns) -> Result<OpenScan> {
    std::vector<std::string> names;
    names.reserve(columns.size());
    for (const size_t column : columns) names.push_back(schema->fields().at(column)->name());
    const auto queue = STROM_TRY(make_queue(context, std::move(names), true));
    queue->parts = query::parts_of_steps(context.plan->rest, *queue->maker);
    return scan_of_queue(queue);
  };
  return stream;
}

DirectStream key_stream(const DirectContext& context, const FileBranch& branch) {
  const model::TableInfo& table = context.plan->request.table;
  std::vector<std::string> names = query::bucket_local_key(table);
  std::vector<model::Column> key_columns;
  arrow::FieldVector fields{arrow::field("g", arrow::int32())};
  for (const std::string& name : names) {
    key_columns.push_back(*table.schema.find(name));
    fields.push_back(
        arrow::field(fmt::format("k{}", fields.size() - 1), columnar::arrow_type(key_columns.back().type)));
  }
  if (table.schema.find(columnar::kChangeColumn) == nullptr) names.emplace_back(columnar::kChangeColumn);
  std::set<size_t> groups;
  for (const DirectFile& file : branch.files) {
    if (file.group) groups.insert(*file.group);
  }
  DirectStream stream{arrow::schema(std::move(fields)), kHidingRecordsEstimate};
  stream.open = [context, names, groups, key = columnar::row_schema(key_columns),
                 schema = stream.schema](const std::vector<size_t>& wanted) -> Result<OpenScan> {
    const auto queue = STROM_TRY(make_queue(context, names, false));
    for (const size_t group : groups) {
      const query::BatchMap add_group = [group, schema, wanted](const Batch& batch) {
        return numbered(arrow::Int32Scalar(static_cast<int32_t>(group)), batch, schema, wanted);
      };
      for (query::Part& keys : key_parts(context.plan->groups.at(group), *queue->maker, key)) {
        queue->parts.emplace_back([keys = std::move(keys), add_group]() -> Result<BatchStream> {
          return query::map_batches(STROM_TRY(keys()), add_group);
        });
      }
    }
    return scan_of_queue(queue);
  };
  return stream;
}

DirectStream position_stream(const DirectContext& context, const FileBranch& branch) {
  DirectStream stream{arrow::schema({arrow::field("f", arrow::int64()), arrow::field("n", arrow::int64())}),
                      kHidingRecordsEstimate};
  stream.open = [context, &branch,
                 schema = stream.schema](const std::vector<size_t>& wanted) -> Result<OpenScan> {
    const auto queue = STROM_TRY(make_queue(context, {}, false));
    for (size_t index = 0; index < branch.files.size(); ++index) {
      const columnar::PlainFile* file = branch.files[index].file;
      if (!file->deleted_rows) continue;
      queue->parts.emplace_back([file, index, schema, wanted]() -> Result<BatchStream> {
        return query::map_batches(
            deleted_positions(STROM_TRY(file->deleted_rows())), [=](const Batch& batch) {
              return numbered(arrow::Int64Scalar(static_cast<int64_t>(index)), batch, schema, wanted);
            });
      });
    }
    return scan_of_queue(queue);
  };
  return stream;
}

}  // namespace strom::sql
