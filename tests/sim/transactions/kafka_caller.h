// KafkaCaller: sends the requests of one simulated Kafka client, each on a new connection, and can make a
// copy of one arrive late. Lives on: the loop of its machine.
#pragma once

#include "kafka/error.h"
#include "tests/sim/kafka_line.h"

namespace strom::sim {

class KafkaCaller {
 public:
  KafkaCaller(async::SimWorld& world, const std::string& name)
      : world_(world), runtime_(world.add_machine(name).boot()) {}

  const std::string& machine() const { return runtime_->machine_name(); }
  async::SimRuntime& runtime() { return *runtime_; }
  async::EventLoop& loop() { return runtime_->loop(0); }

  // These two are called from outside of the world's loops. The functions below work between them.
  void start(async::Task<void> task) {
    scope_.emplace(loop());
    run(world_, loop(), spawn(std::move(task)));
  }
  void stop() {
    if (scope_) run(world_, loop(), scope_->stop());
    scope_.reset();
  }
  async::TaskScope& scope() { return *scope_; }

  // Returns false if the client is stopping.
  async::Task<bool> pause(Millis least, Millis most) {
    const Millis time(
        world_.random(static_cast<uint64_t>(least.count()), static_cast<uint64_t>(most.count())));
    co_await async::sleep_until(loop(), scope_->deadline_after(time));
    co_return !scope_->stopping();
  }

  template <class Response, class Request>
  async::Task<Result<Response>> call(std::string server, int16_t version, Request request) {
    const kafka::RequestHeader header{Request::kKey, version, 1, machine()};
    const Slice frame =
        STROM_CO_TRY(co_await exchange(std::move(server), kafka::encode_request(header, std::move(request))));
    co_return kafka::decode<Response>(header.key, version, kafka::response_message(header, frame).value())
        .value();
  }

  // Sends the request within the next two seconds, and ignores the response.
  template <class Request>
  void send_late(std::string server, int16_t version, Request request) {
    const kafka::RequestHeader header{Request::kKey, version, 1, machine()};
    scope_->spawn(exchange_late(std::move(server), kafka::encode_request(header, std::move(request))));
  }

 private:
  async::Task<void> spawn(async::Task<void> task) {
    scope_->spawn(std::move(task));
    co_return;
  }

  async::Task<Result<Slice>> exchange(std::string server, Slice request) {
    if (server.empty()) co_return make_error(ErrorCode::kLeaderNotAvailable, "there is no server to ask");
    const async::Address address{std::move(server), 9092};
    const async::Deadline deadline = scope_->deadline_after(std::chrono::seconds(2));
    const auto connection = STROM_CO_TRY(co_await runtime_->network().connect(loop(), address, deadline));
    auto response = co_await exchange_kafka_frames(*connection, std::move(request), deadline);
    connection->close();
    co_return response;
  }

  // Short delays make it race with the client's next requests.
  async::Task<void> exchange_late(std::string server, Slice request) {
    if (co_await pause(Millis(0), Millis(world_.chance(0.5) ? 30 : 2000)))
      (void)co_await exchange(std::move(server), std::move(request));
  }

  async::SimWorld& world_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::optional<async::TaskScope> scope_;
};

// Returns whether a Kafka client repeats a request after this error.
inline bool is_retriable_code(kafka::Code code) {
  using enum kafka::Code;
  for (const kafka::Code retriable :
       {kUnknownTopicOrPartition, kLeaderNotAvailable, kNotLeaderOrFollower, kRequestTimedOut,
        kNetworkException, kCoordinatorLoadInProgress, kCoordinatorNotAvailable, kNotCoordinator,
        kNotEnoughReplicas, kNotEnoughReplicasAfterAppend, kConcurrentTransactions, kOperationNotAttempted,
        kStorageError, kOffsetNotAvailable, kUnstableOffsetCommit}) {
    if (code == retriable) return true;
  }
  return false;
}

}  // namespace strom::sim
