// The relay with random fragmentation, and the proxy's routes in virtual time.
#include "proxy/proxy.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "proxy/relay.h"
#include "rpc/codec.h"
#include "rpc/proto/metadata.pb.h"

namespace strom::proxy {
namespace {

using namespace std::chrono_literals;
using async::Address;
using async::Deadline;
using async::Task;
using rpc::ApiKey;
using rpc::RequestId;

std::string text_of(const rpc::Payload& payload) { return to_string(payload.flatten().view()); }

std::string request(ApiKey api, int id, std::string body = "") {
  return text_of(
      rpc::encode_request({static_cast<int16_t>(api), 0, RequestId(id)}, Slice::own(std::move(body))));
}

// The first is the coordinator. Ends with a field that Strom does not know.
Slice metadata_of(const std::vector<Address>& servers) {
  proto::MetadataResponse response;
  for (const Address& server : servers) {
    auto* node = response.has_coordinator_server() ? response.add_tablet_servers()
                                                   : response.mutable_coordinator_server();
    node->set_node_id(response.tablet_servers_size());
    node->set_host(server.host);
    node->set_port(server.port);
  }
  return Slice::own(response.SerializeAsString() + "\x7A\x03new");
}

Result<Address> to_loopback(const Address& server) { return Address{"localhost", server.port + 1000}; }

// What the client gets when both streams arrive in random pieces.
std::string relayed(const std::string& requests, const std::string& responses, std::mt19937& random) {
  Relay relay(to_loopback);
  const auto piece = [&](ByteView& rest) {
    const ByteView taken = rest.first(std::min<size_t>(rest.size(), 1 + random() % (2U << random() % 10)));
    rest = rest.subspan(taken.size());
    return taken;
  };
  for (ByteView rest = as_bytes(requests); !rest.empty();) relay.from_client(piece(rest)).value();
  std::string out;
  for (ByteView rest = as_bytes(responses); !rest.empty();)
    out += text_of(relay.from_server(Slice::copy(piece(rest))).value());
  return out;
}

TEST(RelayTest, RewritesOnlyMetadataResponsesInAnyOrderAndFragmentation) {
  const Slice real = metadata_of({{"a.example.test", 1}, {"b", 2}});
  const Slice rewritten = metadata_of({{"localhost", 1001}, {"localhost", 1002}});
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::string requests;
    std::vector<std::pair<std::string, std::string>> frames;  // from the server, to the client
    for (int id = 0; id < 12; ++id) {
      const bool metadata = random() % 2 == 0;
      requests += request(metadata ? ApiKey::kGetMetadata : ApiKey::kFetchLog, id,
                          std::string(random() % 40, '\x16'));
      const auto frame = [&](const rpc::Response& body) {
        return text_of(rpc::encode_response(RequestId(id), body));
      };
      const std::string same =
          random() % 2 == 0 ? frame(Slice()) : frame(make_error(ErrorCode::kTableNotExist, "no"));
      frames.push_back(random() % 3 == 0 ? std::pair(same, same)
                                         : std::pair(frame(real), frame(metadata ? rewritten : real)));
    }
    std::ranges::shuffle(frames, random);
    frames.emplace_back(std::string("\0\0\0\1\2", 5),
                        std::string("\0\0\0\1\2", 5));  // the shortest server failure
    std::string responses;
    std::string expected;
    for (const auto& [from, to] : frames) {
      responses += from;
      expected += to;
    }
    ASSERT_EQ(relayed(requests, responses, random), expected) << "seed " << seed;
  }
}

TEST(RelayTest, ReplacesWhatItCannotRewriteByAnError) {
  for (const Slice& body : {metadata_of({{"secret-host", 0}}), metadata_of({{"secret-host", 1}}).sub(0, 17),
                            Slice::own(std::string(Relay::kMaxCollectedBytes + 1, 'x'))}) {
    Relay relay(to_loopback);
    ASSERT_TRUE(relay.from_client(as_bytes(request(ApiKey::kGetMetadata, 7))).ok());
    const Slice out = relay.from_server(rpc::encode_response(RequestId(7), body).flatten()).value().flatten();
    const rpc::ResponseFrame frame = rpc::decode_response(out.sub(4, out.size() - 4)).value();
    EXPECT_EQ(frame.id, RequestId(7));
    EXPECT_THAT(rpc::decode_error(frame.body.view()).message, ::testing::HasSubstr("failed to rewrite"));
    EXPECT_FALSE(as_text(out.view()).contains("secret-host"));
  }
}

TEST(RelayTest, BoundsTheOpenMetadataRequests) {
  Relay relay(to_loopback);
  int id = 0;
  while (relay.from_client(as_bytes(request(ApiKey::kGetMetadata, id))).ok()) ++id;
  EXPECT_EQ(id, Relay::kMaxAwaited);
}

class RouteTest : public ::testing::Test {
 protected:
  async::EventLoop& loop() { return test_->runtime().loop(0); }
  async::Network& network() { return test_->runtime().network(); }
  Deadline soon() { return Deadline::after(loop(), 1s); }

  // Asks through the proxy, has the server list `servers`, and returns the addresses that the client gets.
  Task<std::vector<Address>> list(Address proxy, async::Listener& server, std::vector<Address> servers) {
    Buffer bytes(4096);
    const auto client = (co_await network().connect(loop(), proxy, soon())).value();
    std::vector<Slice> asked{Slice::own(request(ApiKey::kGetMetadata, 1))};
    (co_await client->write(asked, soon())).value();
    const auto accepted = (co_await server.accept(loop())).value();
    EXPECT_GT((co_await accepted->read(bytes, soon())).value(), 0U);
    std::vector<Slice> response{rpc::encode_response(RequestId(1), metadata_of(servers)).flatten()};
    (co_await accepted->write(response, soon())).value();
    size_t size = 0;
    while (size < 4 || size < 4 + size_t{bytes[3]})  // the frame's length is below 256
      size += (co_await client->read(MutableBytes(bytes).subspan(size), soon())).value();
    const auto parsed =
        rpc::parse_message<proto::MetadataResponse>(Slice::copy(ByteView(bytes).subspan(9, size - 9)))
            .value();
    std::vector<Address> local{{parsed.coordinator_server().host(), parsed.coordinator_server().port()}};
    for (const auto& node : parsed.tablet_servers()) local.push_back({node.host(), node.port()});
    co_return local;
  }
  Task<bool> is_open(Address address) {
    co_return (co_await network().connect(loop(), address, soon())).ok();
  }

  Task<void> follow_servers() {
    const auto server = network().listen(loop(), {"localhost", 1}).value();
    const std::vector<Address> both{server->local(), {"gone", 2}};
    const std::vector<Address> one{server->local()};
    Proxy proxy(network(), loop(), {.listen = {"localhost", 9}, .servers = one, .forget_after = 4s});
    auto probe = async::start(loop(), server->accept(loop()));
    const Address bootstrap = (co_await proxy.start()).value();
    (co_await probe.join()).value()->close();
    const std::vector<Address> local = co_await list(bootstrap, *server, both);
    co_await async::sleep_until(loop(), Deadline::after(loop(), 10s));
    EXPECT_TRUE(co_await is_open(local[1])) << "idle clients keep their routes";
    EXPECT_EQ((co_await list(local[0], *server, one))[0], local[0]);
    co_await async::sleep_until(loop(), Deadline::after(loop(), 3s));
    EXPECT_FALSE(co_await is_open(local[1]));
    EXPECT_EQ(co_await list(local[0], *server, both), local);
    EXPECT_TRUE(co_await is_open(local[1]));
    co_await proxy.stop();
    server->close();
  }

  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("simulated");
};

TEST_F(RouteTest, FollowsServersThatLeaveAndReturn) {
  test_->run([&] { return follow_servers(); });
}

}  // namespace
}  // namespace strom::proxy
