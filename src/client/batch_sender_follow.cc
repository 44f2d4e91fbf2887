// The part of BatchSender that continues in the table which a rebuild has put in place of its own. That table
// has every row that the old one took, so only the batches that were refused are routed again.
#include <algorithm>

#include "client/admin.h"
#include "client/batch_sender.h"
#include "client/batch_sender_target.h"
#include "client/row_router.h"
#include "model/rebuild.h"
#include "model/schema_mapping.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kRebuiltTableTimeout = std::chrono::seconds(10);
constexpr async::Duration kLastAnswersPoll = std::chrono::milliseconds(5);

bool takes_rows_of(const model::TableInfo& next, const model::TableInfo& table) {
  return model::origin_of(next.table_id, next.custom_properties) ==
             model::origin_of(table.table_id, table.custom_properties) &&
         model::same_value_type(next.schema.row_type(), table.schema.row_type()) &&
         next.options.log_format == table.options.log_format;
}

}  // namespace

// A server's cache may learn of the switch later than the metadata store.
bool BatchSender::may_be_unheard_of(ErrorCode code) const {
  return code == ErrorCode::kTableNotExist && is_following_ &&
         connection_.loop().now() < moved_at_ + kRebuiltTableTimeout;
}

bool BatchSender::is_quiet() const {
  return std::ranges::none_of(targets_, [](const auto& named) {
    return named.second->locating || std::ranges::any_of(named.second->queues, [](const auto& queue) {
             return queue != nullptr && queue->awaits_answers();
           });
  });
}

Task<std::optional<model::TableInfo>> BatchSender::find_rebuilt(Deadline deadline) {
  Result<model::TableInfo> next = co_await Admin(connection_).table(table_.path, deadline);
  if (!next.ok() || next->table_id == table_id_ || !takes_rows_of(*next, table_)) co_return std::nullopt;
  co_return *std::move(next);
}

Task<void> BatchSender::follow(Error cause) {
  const Deadline deadline = scope_.deadline_after(kRebuiltTableTimeout);
  const std::optional<model::TableInfo> next = co_await find_rebuilt(deadline);
  bool follows = next.has_value();
  while (follows && !is_quiet()) follows = co_await connection_.pause(kLastAnswersPoll, deadline);
  const Status moved = follows && !failed_ ? co_await move_to(*next) : Status(std::move(cause));
  is_following_ = false;
  if (!moved.ok()) give_up(moved.error());
  settled_.notify_all();
  wake();
}

Result<std::vector<ChangedRow>> BatchSender::unwritten_rows() {
  seal_all();
  std::vector<ChangedRow> rows;
  for (const Target* target : active_targets_) {
    for (const model::BucketId bucket : target->active) {
      for (const PendingBatch& batch : target->active_queue(bucket).batches()) {
        if (batch.acknowledged) continue;
        if (batch.may_be_written && options_.idempotent) {
          return make_error(ErrorCode::kTableNotExist,
                            "table {} was rebuilt, and may have some of them, whose response was lost",
                            table_.path);
        }
        std::ranges::move(STROM_TRY(protocol_->decode(batch)), std::back_inserter(rows));
      }
    }
  }
  return rows;
}

// Nothing changes until the new table's partitions are known, so that a failure counts the old batches.
Task<Status> BatchSender::move_to(model::TableInfo next) {
  const Deadline deadline = scope_.deadline_after(options_.delivery_timeout);
  const std::vector<ChangedRow> rows = STROM_CO_TRY(unwritten_rows());
  const RowRouter router = STROM_CO_TRY(RowRouter::make(next));
  queue_settings_.writer = STROM_CO_TRY(co_await new_writer_id(deadline));
  queue_settings_.schema = next.schema_id;
  table_id_ = next.table_id;
  moved_at_ = connection_.loop().now();
  connection_.metadata().forget({table_.path, std::nullopt});
  std::map<std::string, std::unique_ptr<Target>> targets;
  for (const ChangedRow& changed : rows) {
    const std::string partition = STROM_CO_TRY(router.partition(changed.row));
    if (!targets.contains(partition))
      targets[partition] = STROM_CO_TRY(co_await make_target(partition, deadline));
  }
  protocol_ = STROM_CO_TRY(adopt_(next));
  active_targets_.clear();
  targets_ = std::move(targets);
  memory_ = 0;
  ++generation_;
  totals_.rows_taken -= rows.size();
  for (const auto& [change, row] : rows) {
    Target& target = *targets_.at(STROM_CO_TRY(router.partition(row)));
    const model::BucketId bucket = router.by_key()
                                       ? STROM_CO_TRY(router.bucket(row, target.placement->bucket_count()))
                                       : any_bucket(target);
    STROM_CO_TRY(add(target, bucket, row, change));
  }
  seal_all();
  co_return Status();
}

}  // namespace strom::client
