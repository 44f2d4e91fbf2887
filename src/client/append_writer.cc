#include "client/append_writer.h"

#include "client/admin.h"
#include "client/batch_sender_target.h"
#include "client/log_batch_encoder.h"
#include "client/row_mapping.h"
#include "rpc/messages/produce_log.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

class LogProtocol final : public WriteProtocol {
 public:
  explicit LogProtocol(model::TableInfo table) : table_(std::move(table)) {}

  std::unique_ptr<BatchEncoder> make_encoder(BatchNumber number) const override {
    return std::make_unique<LogBatchEncoder>(table_, number);
  }
  Task<Result<std::vector<BatchAnswer>>> send(Channel channel, BatchRequest request,
                                              Deadline deadline) const override {
    rpc::ProduceLogRequest message{
        .acks = request.acks, .table = request.table, .timeout = request.timeout, .buckets = {}};
    for (BatchRequest::Part& part : request.parts) {
      message.buckets.push_back({.partition = part.bucket.partition,
                                 .bucket = part.bucket.bucket,
                                 .records = std::move(part.batch),
                                 .original_partition_name = std::move(part.original_partition),
                                 .routing_bucket_count = part.bucket_count});
    }
    const auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::ProduceLogResponse>(
        *channel, rpc::ApiKey::kProduceLog, std::move(message), deadline));
    std::vector<BatchAnswer> answers;
    for (const auto& bucket : response.buckets) answers.push_back(answer_of(bucket, bucket.base_offset));
    co_return answers;
  }
  Result<std::vector<ChangedRow>> decode(const PendingBatch& batch) const override {
    const auto mapping = std::make_shared<const RowMapping>(
        map_rows(table_.schema, table_.schema.columns(), table_.options.log_format));
    return LogRows({}, nullptr, batch.bytes.flatten(), mapping, {model::Offset(0), batch.rows})
        .decode_changes();
  }

 private:
  const model::TableInfo table_;
};

}  // namespace

Task<Result<std::unique_ptr<AppendWriter>>> AppendWriter::open(Connection& connection, model::TablePath path,
                                                               WriterOptions options, Deadline deadline) {
  STROM_CO_TRY(options.validate());
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (table.has_primary_key()) {
    co_return make_error(ErrorCode::kInvalidTable, "table {} has a primary key: use upsert instead of append",
                         path);
  }
  auto router = STROM_CO_TRY(RowRouter::make(table));
  std::unique_ptr<AppendWriter> writer(
      new AppendWriter(connection, std::move(table), std::move(router), std::move(options)));
  STROM_CO_TRY(co_await writer->sender_.start(deadline));
  co_return writer;
}

AppendWriter::AppendWriter(Connection& connection, model::TableInfo table, RowRouter router,
                           WriterOptions options)
    : router_(std::move(router)),
      row_type_(table.schema.row_type()),
      sender_(connection, table, std::make_unique<LogProtocol>(table), std::move(options)) {
  sender_.follow_rebuilds(
      [this](const model::TableInfo& next) -> Result<std::unique_ptr<const WriteProtocol>> {
        router_ = STROM_TRY(RowRouter::make(next));
        return std::unique_ptr<const WriteProtocol>(std::make_unique<LogProtocol>(next));
      });
}

Task<Status> AppendWriter::append(format::RowValue row, Deadline deadline) {
  STROM_CO_TRY(router_.check_width(row));
  std::string partition = STROM_CO_TRY(router_.partition(row));
  BatchSender::Target* to = sender_.ready_target(partition);
  if (to == nullptr) to = STROM_CO_TRY(co_await sender_.target(std::move(partition), deadline));
  const model::BucketId bucket = router_.by_key()
                                     ? STROM_CO_TRY(router_.bucket(row, to->placement->bucket_count()))
                                     : sender_.any_bucket(*to);
  co_return sender_.add(*to, bucket, row, format::ChangeType::kAppendOnly);
}

Task<Status> AppendWriter::append_rows(std::vector<format::RowValue> rows, Deadline deadline) {
  for (format::RowValue& row : rows) STROM_CO_TRY(co_await append(std::move(row), deadline));
  co_return Status();
}

Task<Status> AppendWriter::append_encoded(EncodedRecords records, Deadline deadline) {
  BatchSender::Target* to = STROM_CO_TRY(co_await sender_.target(records.partition.value_or(""), deadline));
  // The caller has chosen among the buckets of table().
  if (sender_.has_moved())
    co_return make_error(ErrorCode::kTableNotExist, "table {} was rebuilt", table().path);
  sender_.follow_rebuilds(nullptr);
  if (records.bucket.value < 0 || records.bucket.value >= to->placement->bucket_count()) {
    co_return make_error(ErrorCode::kUnknownTableOrBucket, "{} has buckets 0 to {}, found {}", to->path,
                         to->placement->bucket_count() - 1, records.bucket);
  }
  const auto make = [&](BatchNumber number) {
    const ByteView bytes = records.records.view();
    rpc::Payload batch(Slice::own(make_batch_header(table(), bytes, records.crc, records.row_count, number)));
    batch.add(records.records);
    return batch;
  };
  sender_.add_batch(*to, records.bucket, make, records.row_count);
  co_return Status();
}

}  // namespace strom::client
