#include "tests/sim/stalls/canary.h"

#include "format/log_batch_builder.h"
#include "kafka/group/membership_messages.h"
#include "kafka/group/offset_messages.h"
#include "tests/sim/kafka_line.h"
#include "tests/sim/writer.h"

namespace strom::sim {

using async::Task;

namespace {

Status kafka_status(kafka::Code code) {
  return code == kafka::Code::kNone ? Status() : kafka::error(code, "Kafka error {}", static_cast<int>(code));
}

}  // namespace

Canary::Canary(async::SimWorld& world, History& history, SimCluster& cluster, const std::string& name)
    : history_(history), cluster_(cluster), client_(world, name, &cluster) {
  client_.set_timeout(kTimeout);
}

void Canary::start(async::Duration pause) {
  client_.loop().post([this, pause] { scope_.spawn(run(pause)); });
}

void Canary::stop() {
  sim::run(client_.world(), client_.loop(), scope_.stop());
  sim::run(client_.world(), client_.loop(), client_.close());
}

async::Instant Canary::first_success_after(async::Instant time) const {
  const auto found = acknowledged_.lower_bound(time);
  return found == acknowledged_.end() ? async::Instant::never() : found->second;
}

Task<void> Canary::run(async::Duration pause) {
  while (!scope_.stopping()) {
    const async::Instant sent = client_.loop().now();
    const Status written = co_await write();
    if (written.ok()) {
      acknowledged_[sent] = client_.loop().now();
    } else {
      last_error_ = written.error().message;
    }
    co_await async::sleep_until(client_.loop(), scope_.until_stopped().earlier(sent + pause));
  }
}

Task<Status> BucketCanary::write() {
  if (writer_ == model::kNoWriter) {
    writer_ = STROM_CO_TRY(co_await client_.init_writer());
    history_.new_writer(writer_);
  }
  Status written = co_await (keyed_ ? put() : append());
  if (written.ok()) {
    batch_.reset();
    sequence_ = sequence_.next();
  } else if (!is_transient(written.code()) && written.code() != ErrorCode::kStorageBackpressure) {
    history_.violated("{} got an error that clients do not retry: {}", client_.name(),
                      written.error().message);
  }
  co_return written;
}

Task<Status> BucketCanary::append() {
  if (!batch_) {
    format::LogBatchBuilder builder({.schema = model::SchemaId(1), .writer = writer_, .sequence = sequence_});
    builder.add_row(format::ChangeType::kAppendOnly,
                    as_bytes(fmt::format("row {} of {}", sequence_, bucket_)));
    batch_ = Slice::own(std::move(builder).finish());
    history_.sent(bucket_, batch_->view());
  }
  rpc::ProduceLogRequest request{.acks = -1, .table = bucket_.table, .timeout = kTimeout * 3 / 4};
  request.buckets.push_back({.bucket = bucket_.bucket, .records = *batch_});
  const auto response = STROM_CO_TRY(co_await client_.produce(std::move(request)));
  const auto& result = response.buckets.at(0);
  if (result.error) co_return *result.error;
  history_.acked(bucket_, writer_, sequence_, result.base_offset.value());
  co_return Status();
}

Task<Status> BucketCanary::put() {
  if (!batch_) {
    batch_ = table_.batch(writer_, sequence_, bucket_.bucket.value, sequence_.value + 1);
    history_.sent_put(bucket_, writer_, sequence_);
  }
  rpc::PutKvRequest request{.acks = -1, .table = bucket_.table, .timeout = kTimeout * 3 / 4};
  request.buckets.push_back({.bucket = bucket_.bucket, .records = *batch_});
  const auto response = STROM_CO_TRY(co_await client_.put(std::move(request)));
  const auto& result = response.buckets.at(0);
  if (result.error) co_return *result.error;
  history_.acked_put(bucket_, writer_, sequence_, result.log_end_offset.value());
  co_return Status();
}

template <class Response, class Request>
Task<Result<Response>> GroupCanary::call(std::string server, Request request) {
  const int16_t version = kafka::api_of(Request::kKey).max_version;
  const kafka::RequestHeader header{Request::kKey, version, 1, client_.name()};
  const async::Deadline deadline = async::Deadline::after(client_.loop(), kTimeout);
  const async::Address address{std::move(server), 9092};
  const auto connection = STROM_CO_TRY(co_await client_.network().connect(client_.loop(), address, deadline));
  const Slice frame = STROM_CO_TRY(co_await exchange_kafka_frames(
      *connection, kafka::encode_request(header, std::move(request)), deadline));
  co_return kafka::decode<Response>(header.key, version, kafka::response_message(header, frame).value());
}

Task<Status> GroupCanary::write() {
  if (coordinator_.empty()) {
    const kafka::FindCoordinatorRequest request{.keys = {client_.name()}};
    const std::string server = cluster_.tablet_server(lookups_++ % cluster_.size()).machine().name();
    const auto response = STROM_CO_TRY(co_await call<kafka::FindCoordinatorResponse>(server, request));
    STROM_CO_TRY(kafka_status(response.coordinators.at(0).error));
    coordinator_ = response.coordinators.at(0).host;
  }
  Status committed = co_await check_and_commit();
  if (!committed.ok()) coordinator_.clear();
  co_return committed;
}

Task<Status> GroupCanary::check_and_commit() {
  const kafka::OffsetFetchRequest fetch{.groups = {{client_.name()}}};
  const auto fetched = STROM_CO_TRY(co_await call<kafka::OffsetFetchResponse>(coordinator_, fetch));
  const auto& group = fetched.groups.at(0);
  STROM_CO_TRY(kafka_status(group.error));
  const int64_t found = group.topics.empty() ? 0 : group.topics[0].partitions.at(0).offset;
  if (found < committed_)
    history_.violated("{} has offset {}, but {} was acknowledged", client_.name(), found, committed_);

  kafka::OffsetCommitRequest commit{client_.name(), -1, "", std::nullopt, -1, {{"sim.log"}}};
  commit.topics[0].partitions.push_back({0, committed_ + 1});
  const auto response = STROM_CO_TRY(co_await call<kafka::OffsetCommitResponse>(coordinator_, commit));
  STROM_CO_TRY(kafka_status(response.topics.at(0).partitions.at(0).error));
  ++committed_;
  co_return Status();
}

}  // namespace strom::sim
