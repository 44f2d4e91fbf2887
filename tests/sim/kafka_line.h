// KafkaLine: a Kafka client on a machine of its own. Each request gets a new connection, and is not retried.
// Used from outside of the world's loops.
#pragma once

#include "base/endian.h"
#include "kafka/frame.h"
#include "tests/sim/sim_client.h"

namespace strom::sim {

// Sends one frame, and returns the frame of its response.
inline async::Task<Result<Slice>> exchange_kafka_frames(async::Connection& connection, Slice request,
                                                        async::Deadline deadline) {
  std::vector<Slice> parts{std::move(request)};
  STROM_CO_TRY(co_await connection.write(std::move(parts), deadline));
  Buffer frame(sizeof(uint32_t));
  for (size_t size = 0; size < frame.size();) {
    const size_t read = STROM_CO_TRY(co_await connection.read(MutableBytes(frame).subspan(size), deadline));
    if (read == 0) co_return make_error(ErrorCode::kNetwork, "the server closed the connection");
    size += read;
    if (size == sizeof(uint32_t)) frame.resize(size + load_be<uint32_t>(frame.data()));
  }
  co_return Slice::own(std::move(frame));
}

class KafkaLine {
 public:
  KafkaLine(async::SimWorld& world, const std::string& name)
      : world_(world), runtime_(world.add_machine(name).boot()) {}

  // Runs the world until the machine `server` has responded, for at most two seconds.
  template <class Response, class Request>
  Result<Response> call(const std::string& server, int16_t version, Request request) {
    if (server.empty()) return make_error(ErrorCode::kLeaderNotAvailable, "there is no server to ask");
    const kafka::RequestHeader header{Request::kKey, version, ++correlation_id_, "sim"};
    const Slice frame = STROM_TRY(
        run(world_, runtime_->loop(0), exchange(server, kafka::encode_request(header, std::move(request)))));
    return kafka::decode<Response>(header.key, version, STROM_TRY(kafka::response_message(header, frame)));
  }

 private:
  async::Task<Result<Slice>> exchange(std::string server, Slice request) {
    async::EventLoop& loop = runtime_->loop(0);
    const async::Deadline deadline = async::Deadline::after(loop, std::chrono::seconds(2));
    const async::Address address{std::move(server), 9092};
    const auto connection = STROM_CO_TRY(co_await runtime_->network().connect(loop, address, deadline));
    auto response = co_await exchange_kafka_frames(*connection, std::move(request), deadline);
    connection->close();
    co_return response;
  }

  async::SimWorld& world_;
  std::unique_ptr<async::SimRuntime> runtime_;
  int32_t correlation_id_ = 0;
};

}  // namespace strom::sim
