#include "rpc/peer_channel.h"

#include <gtest/gtest.h>

#include "rpc/connection_testing.h"

namespace strom::rpc {
namespace {

using async::Task;

class PeerChannelTest : public ::testing::Test {
 protected:
  ~PeerChannelTest() override { run(close()); }

  template <class T>
  T run(Task<T> task) {
    std::optional<T> result;
    async::TaskScope scope(server_.client_loop());
    server_.client_loop().post([&] { scope.spawn(keep(std::move(task), result)); });
    EXPECT_TRUE(
        server_.world().run_until([&] { return result && scope.running() == 0; }, std::chrono::minutes(1)));
    return *std::move(result);
  }
  template <class T>
  static Task<void> keep(Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
  Task<bool> close() {
    co_await pool_.close();
    co_return true;
  }
  // The answer, or the error's code and text.
  std::string call(ApiKey key = ApiKey::kListDatabases) {
    const auto deadline = async::Deadline::after(server_.client_loop(), std::chrono::seconds(5));
    const auto answer = run(channel_.call(key, 0, Slice::own(std::string("hello")), deadline));
    if (answer.ok()) return to_string(answer->view());
    return fmt::format("{} {}", error_name(answer.code()), answer.error().message);
  }

  TestServer server_{Limits()};
  std::optional<async::Address> address_;
  ChannelPool pool_{server_.client().network(), server_.client_loop(), {}};
  PeerChannel channel_{pool_, "tablet server 3", [this] { return address_; }};
};

// A server is reached as soon as it is there, at the address that it has then, and again after the connection
// broke.
TEST_F(PeerChannelTest, FindsItsServer) {
  EXPECT_EQ(call(), "NETWORK_EXCEPTION no address is known for tablet server 3");
  address_ = async::Address{"server", 7};
  EXPECT_TRUE(call().starts_with("NETWORK_EXCEPTION")) << call();
  address_ = server_.address();
  EXPECT_EQ(call(), "hello");
  server_.world().fabric().cut("server", "client");
  EXPECT_TRUE(call().starts_with("NETWORK_EXCEPTION")) << call();
  server_.world().fabric().heal("server", "client");
  EXPECT_EQ(call(), "hello");
  EXPECT_EQ(channel_.highest_version(ApiKey::kPutKv).value(), 3);
}

// What the server does not serve is refused without asking it.
TEST_F(PeerChannelTest, KnowsWhatItsServerServes) {
  address_ = server_.address();
  EXPECT_TRUE(call(ApiKey::kAdjustIsr).starts_with("UNSUPPORTED_VERSION")) << call(ApiKey::kAdjustIsr);
}

}  // namespace
}  // namespace strom::rpc
