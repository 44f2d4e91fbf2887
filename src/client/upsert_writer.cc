#include "client/upsert_writer.h"

#include "client/admin.h"
#include "client/batch_sender_target.h"
#include "client/kv_batch_encoder.h"
#include "client/other_bucket_deletes.h"
#include "client/written_columns.h"
#include "format/row/row_codec.h"
#include "rpc/messages/put_kv.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using format::ChangeType;

namespace {

class KvProtocol final : public WriteProtocol {
 public:
  // `targets`: positions of the columns that are written; none: whole rows.
  KvProtocol(std::shared_ptr<const KvRowFormat> rows, std::vector<int32_t> targets, bool overwrite)
      : rows_(std::move(rows)), targets_(std::move(targets)), overwrite_(overwrite) {}

  std::unique_ptr<BatchEncoder> make_encoder(BatchNumber number) const override {
    return std::make_unique<KvBatchEncoder>(rows_, number);
  }
  Task<Result<std::vector<BatchAnswer>>> send(Channel channel, BatchRequest request,
                                              Deadline deadline) const override {
    rpc::PutKvRequest message{.acks = request.acks,
                              .table = request.table,
                              .timeout = request.timeout,
                              .target_columns = targets_,
                              .buckets = {}};
    if (overwrite_) message.agg_mode = rpc::kOverwriteRows;
    for (BatchRequest::Part& part : request.parts) {
      message.buckets.push_back({.partition = part.bucket.partition,
                                 .bucket = part.bucket.bucket,
                                 .records = part.batch.flatten(),
                                 .original_partition_name = std::move(part.original_partition),
                                 .routing_bucket_count = part.bucket_count});
    }
    const auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::PutKvResponse>(
        *channel, rpc::ApiKey::kPutKv, std::move(message), deadline));
    std::vector<BatchAnswer> answers;
    for (const auto& bucket : response.buckets) {
      answers.push_back(answer_of(bucket, bucket.log_end_offset));
      answers.back().pressure = bucket.pressure.value_or(0);
    }
    co_return answers;
  }
  Result<std::vector<ChangedRow>> decode(const PendingBatch& batch) const override {
    const Slice bytes = batch.bytes.flatten();
    std::vector<ChangedRow> rows;
    size_t deletes = 0;
    for (const format::KvRecord& record :
         STROM_TRY(STROM_TRY(format::KvBatchView::parse(bytes.view())).records())) {
      if (record.is_delete()) {
        rows.push_back({ChangeType::kDelete, batch.deleted.at(deletes++)});
      } else {
        rows.push_back({ChangeType::kUpdateAfter,
                        STROM_TRY(format::decode_row(rows_->format, rows_->row_type, record.row))});
      }
    }
    return rows;
  }

 private:
  const std::shared_ptr<const KvRowFormat> rows_;
  const std::vector<int32_t> targets_;
  const bool overwrite_;
};

}  // namespace

struct UpsertWriter::Plan {
  RowRouter router;
  std::vector<size_t> left_out;
  std::unique_ptr<const WriteProtocol> protocol;
};

Task<Result<std::unique_ptr<UpsertWriter>>> UpsertWriter::open(Connection& connection, model::TablePath path,
                                                               UpsertOptions options, Deadline deadline) {
  STROM_CO_TRY(options.writer.validate());
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (!table.has_primary_key()) {
    co_return make_error(ErrorCode::kNonPrimaryKeyTable,
                         "table {} has no primary key: it supports append, but not upsert or delete", path);
  }
  std::shared_ptr<OtherBucketDeletes> other_deletes;
  if (has_other_buckets(table))
    other_deletes = std::make_shared<OtherBucketDeletes>(connection, table, options);
  auto writer = STROM_CO_TRY(co_await start(connection, std::move(table), options, deadline));
  writer->other_deletes_ = std::move(other_deletes);
  writer->sender_.follow_rebuilds(
      [own = writer.get(),
       options](const model::TableInfo& next) -> Result<std::unique_ptr<const WriteProtocol>> {
        Plan plan = STROM_TRY(plan_of(next, options.columns, options.overwrite));
        own->router_ = std::move(plan.router);
        return std::move(plan.protocol);
      });
  co_return writer;
}

Result<UpsertWriter::Plan> UpsertWriter::plan_of(const model::TableInfo& table,
                                                 const std::vector<std::string>& columns, bool overwrite) {
  WrittenColumns written = STROM_TRY(WrittenColumns::make(table, columns));
  Plan plan{.router = STROM_TRY(RowRouter::make(table)), .left_out = written.left_out, .protocol = nullptr};
  plan.protocol = std::make_unique<KvProtocol>(STROM_TRY(KvRowFormat::make(table, plan.left_out)),
                                               std::move(written.targets), overwrite);
  return plan;
}

Task<Result<std::unique_ptr<UpsertWriter>>> UpsertWriter::start(Connection& connection,
                                                                model::TableInfo table, UpsertOptions options,
                                                                Deadline deadline) {
  Plan plan = STROM_CO_TRY(plan_of(table, options.columns, options.overwrite));
  std::unique_ptr<UpsertWriter> writer(
      new UpsertWriter(connection, std::move(table), std::move(plan), std::move(options.writer)));
  STROM_CO_TRY(co_await writer->sender_.start(deadline));
  co_return writer;
}

UpsertWriter::UpsertWriter(Connection& connection, model::TableInfo table, Plan plan, WriterOptions options)
    : router_(std::move(plan.router)),
      left_out_(std::move(plan.left_out)),
      sender_(connection, std::move(table), std::move(plan.protocol), std::move(options)) {}

Task<Status> UpsertWriter::write(format::RowValue row, ChangeType change, Deadline deadline) {
  STROM_CO_TRY(router_.check_width(row));
  for (const size_t position : left_out_) row.fields[position] = format::Value();
  const bool deletes_twice = change == ChangeType::kDelete && may_have_misrouted_keys();
  if (deletes_twice && other_deletes_->is_full()) STROM_CO_TRY(co_await flush_other_deletes(deadline));
  std::string partition = STROM_CO_TRY(router_.partition(row));
  BatchSender::Target* to = sender_.ready_target(partition);
  if (to == nullptr) to = STROM_CO_TRY(co_await sender_.target(std::move(partition), deadline));
  const int32_t count = to->placement->bucket_count();
  model::BucketId bucket = STROM_CO_TRY(router_.bucket(row, count));
  if (to_other_buckets_) bucket = STROM_CO_TRY(router_.other_bucket(row, count)).value_or(bucket);
  STROM_CO_TRY(sender_.add(*to, bucket, row, change));
  if (deletes_twice && STROM_CO_TRY(router_.other_bucket(row, count))) other_deletes_->add(std::move(row));
  co_return Status();
}

Task<Status> UpsertWriter::flush(Deadline deadline) {
  STROM_CO_TRY(co_await sender_.flush(deadline));
  co_return may_have_misrouted_keys() ? co_await flush_other_deletes(deadline) : Status();
}

// A rebuild ends only if no key is in another bucket.
Task<Status> UpsertWriter::flush_other_deletes(Deadline deadline) {
  const Status deleted = co_await other_deletes_->flush(deadline);
  if (deleted.code() != ErrorCode::kTableNotExist && deleted.code() != ErrorCode::kPartitionNotExists)
    co_return deleted;
  is_rebuilt_ = (co_await sender_.find_rebuilt(deadline)).has_value();
  co_return may_have_misrouted_keys() ? deleted : Status();
}

Task<Status> UpsertWriter::upsert(format::RowValue row, Deadline deadline) {
  return write(std::move(row), ChangeType::kUpdateAfter, deadline);
}

Task<Status> UpsertWriter::remove(format::RowValue row, Deadline deadline) {
  return write(std::move(row), ChangeType::kDelete, deadline);
}

Task<Status> UpsertWriter::upsert_rows(std::vector<format::RowValue> rows, Deadline deadline) {
  for (format::RowValue& row : rows) STROM_CO_TRY(co_await upsert(std::move(row), deadline));
  co_return Status();
}

Task<Status> UpsertWriter::remove_rows(std::vector<format::RowValue> rows, Deadline deadline) {
  for (format::RowValue& row : rows) STROM_CO_TRY(co_await remove(std::move(row), deadline));
  co_return Status();
}

}  // namespace strom::client
