// A socket that is known to be drained is not read, so no event may be lost. These tests send data and end
// the connection while the loop is busy, so that epoll reports both at once.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "async/join.h"
#include "async/runtime_testing.h"

namespace strom::async {
namespace {

int connect_raw(int port) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address{.sin_family = AF_INET,
                            .sin_port = htons(static_cast<uint16_t>(port)),
                            .sin_addr = {htonl(INADDR_LOOPBACK)}};
  EXPECT_EQ(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  return socket;
}

// Reads `rounds` messages, of which the last comes with a FIN or a reset. The reads have no deadline.
Task<void> read_until_the_end(Runtime& runtime, int rounds, bool reset) {
  EventLoop& loop = runtime.loop(0);
  auto listener = runtime.network().listen(loop, {"127.0.0.1", 0}).value();
  const int peer = connect_raw(listener->local().port);
  const auto connection = (co_await listener->accept(loop)).value();
  Buffer buffer(100);
  for (int round = 1; round <= rounds; ++round) {
    auto reading = start(loop, connection->read(buffer, {}));
    EXPECT_EQ(::send(peer, "x", 1, 0), 1);
    if (round == rounds) {
      const linger abort{.l_onoff = reset, .l_linger = 0};
      ::setsockopt(peer, SOL_SOCKET, SO_LINGER, &abort, sizeof(abort));
      ::close(peer);
    }
    EXPECT_EQ((co_await reading.join()).value(), 1u);
  }
  const Result<size_t> end = co_await connection->read(buffer, {});
  EXPECT_TRUE(reset ? !end.ok() : end.ok() && *end == 0);
  listener->close();
}

TEST(WatchedSocket, SeesAnEndThatCameWithData) {
  const auto test = make_test_runtime("system");
  for (const bool reset : {false, true}) {
    for (const int rounds : {1, 2, 5})
      test->run([&] { return read_until_the_end(test->runtime(), rounds, reset); });
  }
}

Task<void> read_between_events(TestRuntime* test) {
  EventLoop& loop = test->runtime().loop(0);
  auto listener = test->runtime().network().listen(loop, {"127.0.0.1", 0}).value();
  const int peer = connect_raw(listener->local().port);
  const auto connection = (co_await listener->accept(loop)).value();
  Buffer buffer(2);
  EXPECT_FALSE((co_await connection->read(buffer, {loop.now()})).ok());
  EXPECT_EQ(::send(peer, "abc", 3, 0), 3);
  co_await sleep_until(loop, {loop.now()});  // the timer takes the loop through epoll
  EXPECT_EQ((co_await connection->read(buffer, {})).value(), 2u);
  EXPECT_EQ((co_await connection->read(buffer, {})).value(), 1u);
  auto reading = start(loop, connection->read(buffer, {}));
  connection->close();
  EXPECT_FALSE((co_await reading.join()).ok());
  ::close(peer);
  listener->close();
}

// Data that arrives while no read is pending is found by the next one, and close() ends a pending read.
TEST(WatchedSocket, RemembersEventsBetweenReads) {
  const auto test = make_test_runtime("system");
  test->run([&] { return read_between_events(test.get()); });
}

Task<void> read_less_than_expected(TestRuntime* test) {
  EventLoop& loop = test->runtime().loop(0);
  auto listener = test->runtime().network().listen(loop, {"127.0.0.1", 0}).value();
  const int peer = connect_raw(listener->local().port);
  auto connection = (co_await listener->accept(loop)).value();
  Buffer buffer(100);
  // The sender stalls in a large message, the connection moves, and the sender stalls again and gives up.
  for (const int step : {0, 1, 2, 3}) {
    if (step == 2) connection = connection->move_to(loop);
    if (step != 2) connection->expect(1 << 20);
    auto reading = start(loop, connection->read(buffer, {}));
    EXPECT_EQ(::send(peer, "ab", 2, 0), 2);
    if (step == 3) ::close(peer);
    EXPECT_EQ((co_await reading.join()).value(), 2u);
  }
  EXPECT_EQ((co_await connection->read(buffer, {})).value(), 0u);
  listener->close();
}

TEST(WatchedSocket, ReadsBytesThatFallShortOfTheExpectedOnes) {
  const auto test = make_test_runtime("system");
  test->run([&] { return read_less_than_expected(test.get()); });
}

}  // namespace
}  // namespace strom::async
