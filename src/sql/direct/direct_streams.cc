#include "sql/direct/direct_streams.h"

#include <mutex>

#include <arrow/record_batch.h>

#include "columnar/parallel.h"

namespace strom::sql {

using columnar::Batch;
using columnar::BatchStream;

namespace {

constexpr size_t kPlanningThreads = 4;

// Parts that cursors take one after another.
struct PartQueue {
  std::shared_ptr<const DirectPlan> plan;
  std::unique_ptr<scan::ScanParts> maker;
  std::vector<scan::Part> parts = {};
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

OpenScan scan_of_queue(const std::shared_ptr<PartQueue>& queue) {
  const size_t count = std::max<size_t>(queue->parts.size(), 1);
  return {.parallelism = count,
          .cursor = [queue]() -> BatchStream {
            return [shared = queue.get(), open = BatchStream()]() mutable { return shared->next(open); };
          },
          .progress = [queue,
                       count] { return static_cast<double>(queue->finished) / static_cast<double>(count); }};
}

}  // namespace

DirectStream rest_stream(const DirectContext& context) {
  DirectStream stream{columnar::row_schema(context.plan->request.table.schema.columns())};
  for (const scan::PlanStep& step : context.plan->rest) stream.estimated_rows += step.estimated_rows;
  stream.open = [context, schema = stream.schema](const std::vector<size_t>& columns) -> Result<OpenScan> {
    std::vector<std::string> names;
    names.reserve(columns.size());
    for (const size_t column : columns) names.push_back(schema->fields().at(column)->name());
    const auto queue = std::make_shared<PartQueue>();
    queue->plan = context.plan;
    queue->maker = STROM_TRY(parts_for_columns(context, std::move(names), true));
    queue->parts = scan::parts_of_steps(context.plan->rest, *queue->maker);
    return scan_of_queue(queue);
  };
  return stream;
}

Result<std::unique_ptr<scan::ScanParts>> parts_for_columns(const DirectContext& context,
                                                           std::vector<std::string> columns, bool compact) {
  scan::ScanRequest request = context.plan->request;
  request.columns = std::move(columns);
  request.compact = compact;
  return scan::ScanParts::make(context.source, std::move(request), &context.cancelled);
}

Status run_planning_jobs(const std::vector<std::function<Status()>>& jobs) {
  return columnar::run_in_parallel(jobs.size(), kPlanningThreads,
                                   [&](size_t index) { return jobs[index](); });
}

}  // namespace strom::sql
