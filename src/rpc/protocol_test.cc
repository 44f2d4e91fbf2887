// Connections that speak another protocol, whose responses are the bodies of their requests.
#include "rpc/protocol.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/endian.h"
#include "rpc/connection_testing.h"

namespace strom::rpc {
namespace {

// A body is `silent`, `fail`, or the simulated milliseconds that the request takes and any text.
class EchoProtocol final : public Protocol {
 public:
  static constexpr auto kPipelined = ApiKey(0);
  static constexpr auto kAlone = ApiKey(1);

  explicit EchoProtocol(async::EventLoop& loop) : loop_(loop) {}

  const Traits* traits(int16_t api_key) const override { return api_key < 2 ? &traits_[api_key] : nullptr; }
  std::unique_ptr<ProtocolLogin> begin_login(const ConnectionInfo&) const override { return nullptr; }

  async::Task<Response> serve(RequestHeader header, RequestContext context, Slice body) override {
    const std::string text = to_string(body.view());
    started.push_back(text);
    const bool is_alone = ApiKey(header.api_key) == kAlone;
    EXPECT_TRUE(running_ == 0 || (!is_alone && !one_is_alone_)) << text;
    one_is_alone_ = is_alone;
    most_running = std::max(most_running, ++running_);
    async::WaitList nothing(loop_);
    const std::chrono::milliseconds duration(std::strtol(text.c_str(), nullptr, 10));
    const auto result = co_await nothing.wait(async::Deadline::after(loop_, duration, context.deadline.stop));
    --running_;
    stopped += result == async::WaitResult::kStopped ? 1 : 0;
    if (text == "silent") co_return Payload();
    if (text == "fail") co_return make_error(ErrorCode::kCorruptMessage, "malformed");
    Buffer frame(4);
    store_be(frame.data(), static_cast<int32_t>(body.size()));
    append(frame, body.view());
    co_return Slice::own(std::move(frame));
  }

  std::vector<std::string> started;
  int most_running = 0;
  int stopped = 0;

 private:
  async::EventLoop& loop_;
  RequestMetrics metrics_;
  Traits traits_[2] = {{ApiKind::kWrite, true, &metrics_}, {ApiKind::kRead, false, &metrics_}};
  int running_ = 0;
  bool one_is_alone_ = false;
};

struct EchoServer {
  explicit EchoServer(uint64_t seed = 1) : server({}, seed, true), protocol(server.host().loop()) {
    server.host().speak(protocol);
  }
  ~EchoServer() { server.stop(); }

  TestServer server;
  EchoProtocol protocol;
};

TEST(OtherProtocol, ResponsesKeepTheOrderOfRequestsThatOverlap) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    EchoServer echo(seed);
    async::SimWorld& world = echo.server.world();
    RawClient client(echo.server);
    Payload all;
    std::vector<std::string> sent;
    for (int i = 0; i < 200; ++i) {
      sent.push_back(world.chance(0.1) ? "silent" : fmt::format("{} ms, request {}", world.random(0, 20), i));
      all.add(
          request_frame(world.chance(0.2) ? EchoProtocol::kAlone : EchoProtocol::kPipelined, i, sent.back()));
    }
    client.send(all);
    ASSERT_TRUE(world.run_until([&] { return echo.protocol.started.size() == sent.size(); },
                                std::chrono::minutes(1)));
    EXPECT_EQ(echo.protocol.started, sent);
    std::erase(sent, "silent");
    ASSERT_TRUE(client.wait_for_frames(sent.size()));
    EXPECT_EQ(client.frames(), sent);
    EXPECT_GT(echo.protocol.most_running, 3);
  }
}

TEST(OtherProtocol, AnErrorOrAnUnknownKeyClosesTheConnectionWithoutAFrame) {
  EchoServer echo;
  for (const Payload& last :
       {request_frame(EchoProtocol::kAlone, 2, "fail"), request_frame(ApiKey(7), 2, "")}) {
    RawClient client(echo.server);
    client.send(request_frame(EchoProtocol::kAlone, 1, "first"));
    ASSERT_TRUE(client.wait_for_frames(1));
    client.send(last);
    EXPECT_TRUE(client.wait_for_end());
    EXPECT_THAT(client.frames(), testing::ElementsAre("first"));
  }
}

TEST(OtherProtocol, ALongRequestOutlastsTheIdleTimeoutAndEndsWithItsClient) {
  EchoServer echo;
  RawClient client(echo.server);
  client.send(request_frame(EchoProtocol::kAlone, 1, "3600000 ms"));
  EXPECT_FALSE(client.wait_for_end(std::chrono::minutes(30)));
  client.close();
  EXPECT_EQ(echo.protocol.stopped, 1);
}

}  // namespace
}  // namespace strom::rpc
