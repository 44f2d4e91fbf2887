#include "client/conditional_writer.h"

#include "client/admin.h"
#include "client/batch_sender_target.h"
#include "client/conditional_protocol.h"

namespace strom::client {

using async::Deadline;
using async::Task;

Task<Result<std::unique_ptr<ConditionalWriter>>> ConditionalWriter::open(Connection& connection,
                                                                         model::TablePath path,
                                                                         ConditionalOptions options,
                                                                         Deadline deadline) {
  STROM_CO_TRY(options.writer.validate());
  if (!options.writer.idempotent || options.writer.repeatable)
    co_return make_error(ErrorCode::kInvalidConfig,
                         "a conditional writer must be idempotent, not repeatable");
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (!table.has_primary_key()) {
    co_return make_error(ErrorCode::kNonPrimaryKeyTable,
                         "table {} has no primary key, which a conditional write needs", path);
  }
  auto protocol = STROM_CO_TRY(ConditionalProtocol::make(table, options));
  auto router = STROM_CO_TRY(RowRouter::make(table));
  // If no server is reachable just now, the first request finds out.
  const auto server = co_await connection.metadata().any_tablet_server(connection.attempt(deadline));
  const bool supported = !server.ok() || (*server)->highest_version(rpc::ApiKey::kPutIf).code() !=
                                             ErrorCode::kUnsupportedVersion;
  if (!supported && !options.allow_unchecked) {
    co_return make_error(
        ErrorCode::kUnsupportedVersion, Cause::kUnsupported,
        "conditional writes are not supported by Fluss or an older Strom; upgrade all servers");
  }
  std::unique_ptr<ConditionalWriter> writer(new ConditionalWriter(
      connection, std::move(table), std::move(router), std::move(protocol), std::move(options.writer)));
  writer->supported_ = supported;
  STROM_CO_TRY(co_await writer->sender_.start(deadline));
  co_return writer;
}

ConditionalWriter::ConditionalWriter(Connection& connection, model::TableInfo table, RowRouter router,
                                     std::unique_ptr<ConditionalProtocol> protocol, WriterOptions options)
    : router_(std::move(router)),
      protocol_(*protocol),
      sender_(connection, std::move(table), std::move(protocol), std::move(options)) {}

const ConditionalTotals& ConditionalWriter::totals() const { return protocol_.totals(); }

std::vector<format::RowValue> ConditionalWriter::take_skipped() {
  return std::exchange(protocol_.skipped_keys(), {});
}

Task<Status> ConditionalWriter::write(ConditionalChange change, Deadline deadline) {
  STROM_CO_TRY(router_.check_width(change.row));
  std::string partition = STROM_CO_TRY(router_.partition(change.row));
  BatchSender::Target* to = sender_.ready_target(partition);
  if (to == nullptr) to = STROM_CO_TRY(co_await sender_.target(std::move(partition), deadline));
  const int32_t count = to->placement->bucket_count();
  model::BucketId bucket = STROM_CO_TRY(router_.bucket(change.row, count));
  if (change.in_other_bucket) bucket = STROM_CO_TRY(router_.other_bucket(change.row, count)).value_or(bucket);
  const auto type = change.remove ? format::ChangeType::kDelete : format::ChangeType::kUpdateAfter;
  STROM_CO_TRY(protocol_.prepare(change));
  const Status added = sender_.add(*to, bucket, change.row, type);
  if (added.code() != ConditionalProtocol::kKeyInBatch) co_return added;
  STROM_CO_TRY(co_await sender_.flush(deadline));
  co_return sender_.add(*to, bucket, change.row, type);
}

Task<Status> ConditionalWriter::write_all(std::vector<ConditionalChange> changes, Deadline deadline) {
  for (ConditionalChange& change : changes) STROM_CO_TRY(co_await write(std::move(change), deadline));
  co_return Status();
}

Task<Result<bool>> ConditionalWriter::apply(ConditionalChange change, Deadline deadline) {
  STROM_CO_TRY(co_await flush(deadline));
  const uint64_t skipped = totals().skipped;
  STROM_CO_TRY(co_await write(std::move(change), deadline));
  STROM_CO_TRY(co_await flush(deadline));
  if (totals().skipped == skipped) co_return true;
  protocol_.skipped_keys().pop_back();
  co_return false;
}

}  // namespace strom::client
