#include "sql/direct/tail_file.h"

#include <mutex>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "sql/direct/column_sql.h"

namespace strom::sql {

namespace {

constexpr int64_t kMaxTailValues = 16'000'000;
constexpr size_t kMaxTailBytes = size_t{256} << 20;

}  // namespace

bool may_copy_tail(const DirectPlan& plan) {
  if (plan.branches.size() != 1) return false;
  const FileBranch& branch = plan.branches.front();
  const std::vector<model::Column>& columns = plan.request.table.schema.columns();
  for (size_t i = 0; i < columns.size(); ++i) {
    if (branch.stored[i] == nullptr ||
        !can_store(*columnar::arrow_type(columns[i].type), *branch.stored[i]->type()))
      return false;
  }
  int64_t stored_rows = 0;
  int64_t tail_rows = 0;
  for (const DirectFile& file : branch.files) stored_rows += file.file->rows;
  for (const scan::PlanStep& step : plan.rest) tail_rows += step.estimated_rows;
  // All columns are copied, which should cost no more than reading one column of the files.
  return tail_rows <= std::min(stored_rows / 2, kMaxTailValues) / std::ssize(columns);
}

Result<std::shared_ptr<const columnar::ScratchParquet>> copy_tail(const DirectContext& context,
                                                                  DirectPlan& plan, std::string path) {
  FileBranch& branch = plan.branches.front();
  arrow::FieldVector fields;
  for (const columnar::FieldPtr& stored : branch.stored)
    fields.push_back(arrow::field(stored->name(), stored->type()));
  const auto file =
      std::make_shared<columnar::ScratchParquet>(std::move(path), arrow::schema(std::move(fields)));
  const auto maker = STROM_TRY(parts_for_columns(
      context, columnar::row_schema(plan.request.table.schema.columns())->field_names(), false));
  std::mutex writing;
  size_t bytes = 0;
  const auto copy = [&](const scan::Part& part) -> Status {
    columnar::BatchStream batches = STROM_TRY(part());
    while (const columnar::Batch batch = STROM_TRY(batches())) {
      STROM_TRY(maker->check_running());
      const std::lock_guard lock(writing);
      bytes += columnar::memory_of(*batch);
      if (bytes > kMaxTailBytes)
        return make_error(ErrorCode::kRecordTooLarge, "the tail has more than {} bytes", kMaxTailBytes);
      STROM_TRY(file->write(batch));
    }
    return {};
  };
  std::vector<std::function<Status()>> jobs;
  for (scan::Part& part : scan::parts_of_steps(plan.rest, *maker))
    jobs.emplace_back([&copy, part = std::move(part)] { return copy(part); });
  STROM_TRY(run_planning_jobs(jobs));
  STROM_TRY(file->finish());
  plan.rest.clear();
  if (file->rows() > 0) branch.tail_path = file->path();
  return std::shared_ptr<const columnar::ScratchParquet>(file);
}

}  // namespace strom::sql
