// TLS streams over the simulated network, which is made to fragment and corrupt what it carries.
#include "tls/stream.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "tls/issuer.h"

namespace strom::tls {
namespace {

using namespace std::chrono_literals;
using async::Connection;
using async::Deadline;
using async::Task;
using ::testing::HasSubstr;

// Sizes from 1 byte to `most`, small ones as often as large ones.
size_t random_size(std::mt19937_64& random, size_t most) {
  return 1 + random() % std::min<size_t>(most, size_t{2} << (random() % 20));
}

Buffer random_bytes(std::mt19937_64& random, size_t size) {
  Buffer bytes(size + 8);
  for (size_t i = 0; i < size; i += 8) {
    const uint64_t word = random();
    std::memcpy(&bytes[i], &word, 8);
  }
  bytes.resize(size);
  return bytes;
}

// Reads pieces of random sizes, and flips a bit when `corrupt_after` has counted down.
class Fragmenting final : public Connection {
 public:
  Fragmenting(std::unique_ptr<Connection> inner, std::mt19937_64& random,
              std::optional<size_t>& corrupt_after)
      : inner_(std::move(inner)), random_(random), corrupt_after_(corrupt_after) {}
  Task<Result<size_t>> read(MutableBytes into, Deadline deadline) override {
    const size_t count =
        STROM_CO_TRY(co_await inner_->read(into.first(random_size(random_, into.size())), deadline));
    if (corrupt_after_ && *corrupt_after_ < count) into[*std::exchange(corrupt_after_, std::nullopt)] ^= 1;
    if (corrupt_after_) *corrupt_after_ -= count;
    co_return count;
  }
  Task<Status> write(std::vector<Slice> parts, Deadline deadline) override {
    return inner_->write(std::move(parts), deadline);
  }
  void close() override { inner_->close(); }
  std::unique_ptr<Connection> move_to(async::EventLoop& target) override {
    return std::make_unique<Fragmenting>(inner_->move_to(target), random_, corrupt_after_);
  }
  std::string peer() const override { return inner_->peer(); }

 private:
  std::unique_ptr<Connection> inner_;
  std::mt19937_64& random_;
  std::optional<size_t>& corrupt_after_;
};

class StreamTest : public ::testing::Test {
 protected:
  template <class F>
  auto run(F make, size_t shard = 0) {
    std::optional<typename std::invoke_result_t<F>::value_type> result;
    test_->run([&] { return store(make(), result); }, shard);
    return *std::move(result);
  }
  template <class T>
  static Task<void> store(Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
  async::EventLoop& loop(size_t shard = 0) { return test_->runtime().loop(shard); }
  Deadline soon() { return Deadline::after(loop(), 20s); }

  std::shared_ptr<Context> context(Role role, const Identity& own, const std::string& protocols = "") {
    const std::string path = own.certificate.empty() ? "" : "memory";
    return Context::create({.role = role,
                            .certificate = {"certificate", path},
                            .key = {"key", path},
                            .ca = {"ca", "memory"},
                            .protocols = {"protocols", protocols}},
                           {own.certificate, own.key, authority_.certificate})
        .value();
  }

  // Sets client_ and server_, and returns the client's outcome.
  Task<Status> handshake(std::shared_ptr<Context> client, std::shared_ptr<Context> server,
                         std::string host = "localhost", bool require_certificate = false) {
    async::Network& network = test_->runtime().network();
    const auto listener = network.listen(loop(), {"localhost", 0}).value();
    auto arriving = async::start(loop(), listener->accept(loop()));
    auto near = (co_await network.connect(loop(), listener->local(), soon())).value();
    auto far = (co_await arriving.join()).value();
    listener->close();
    auto accepting =
        async::start(loop(), accept(std::make_unique<Fragmenting>(std::move(far), random_, corrupt_after_),
                                    server, soon(), {.require_certificate = require_certificate}));
    auto connected = co_await connect(std::make_unique<Fragmenting>(std::move(near), random_, never_), client,
                                      host, soon());
    Status status = connected.ok() ? Status() : Status(connected.error());
    if (connected.ok()) client_ = std::move(*connected);
    if (connected.ok() && require_certificate) {
      uint8_t byte = 0;
      const auto read = co_await client_->read({&byte, 1}, Deadline::after(loop(), 5s));
      if (read.code() == ErrorCode::kAuthenticate) status = read.error();
      if (!status.ok()) client_->close();
    }
    server_ = co_await accepting.join();
    co_return status;
  }

  // In writes of random parts, empty ones included.
  Task<Status> send(Connection& to, Slice data) {
    for (size_t done = 0; done < data.size();) {
      std::vector<Slice> parts(random_() % 2);
      for (size_t count = 1 + random_() % 6; count > 0 && done < data.size(); --count) {
        parts.push_back(data.sub(done, random_size(random_, data.size() - done)));
        done += parts.back().size();
      }
      STROM_CO_TRY(co_await to.write(std::move(parts), soon()));
    }
    co_return Status();
  }
  // Appends to `into` until that has `size` bytes.
  Task<Status> receive(Connection& from, Buffer& into, size_t size) {
    while (into.size() < size) {
      Buffer piece(random_size(random_, size - into.size()));
      const size_t count = STROM_CO_TRY(co_await from.read(piece, soon()));
      if (count == 0) co_return make_error(ErrorCode::kNetwork, "end of stream");
      append(into, ByteView(piece).first(count));
    }
    co_return Status();
  }
  // Both directions at once.
  Task<bool> exchange(size_t size) {
    const Buffer up = random_bytes(random_, size);
    const Buffer down = random_bytes(random_, size);
    Buffer at_server;
    Buffer at_client;
    std::vector<Task<Status>> tasks;
    tasks.push_back(receive(*server_->connection, at_server, size));
    tasks.push_back(receive(*client_, at_client, size));
    tasks.push_back(send(*client_, Slice::copy(up)));
    tasks.push_back(send(*server_->connection, Slice::copy(down)));
    const std::vector<Status> results = co_await async::when_all(loop(), std::move(tasks));
    co_return std::ranges::all_of(results, &Status::ok) && at_server == up&& at_client == down;
  }

  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("simulated");
  std::mt19937_64 random_{1};
  std::optional<size_t> corrupt_after_;  // of what the server reads
  std::optional<size_t> never_;
  const Identity authority_ = make_authority("test CA", 24h).value();
  const Identity host_ =
      issue(authority_, "server", {"localhost", "127.0.0.1", "*.example.test"}, 24h).value();
  std::unique_ptr<Connection> client_;
  Result<Accepted> server_ = Accepted{};
};

TEST_F(StreamTest, CarriesAnyFragmentationInBothDirections) {
  for (const std::string protocol : {"TLSv1.2", "TLSv1.3"}) {
    const auto client = context(Role::kClient, {}, protocol);
    const auto server = context(Role::kServer, host_);
    for (uint64_t seed = 0; seed < 20; ++seed) {
      SCOPED_TRACE(fmt::format("{} seed {}", protocol, seed));
      random_.seed(seed);
      ASSERT_TRUE(run([&] { return handshake(client, server); }).ok());
      for (const size_t size : {size_t{1}, size_t{16384}, random_size(random_, 700'000), size_t{300'000}})
        ASSERT_TRUE(run([&] { return exchange(size); })) << size;
    }
  }
}

TEST_F(StreamTest, NeverDeliversCorruptBytes) {
  const auto client = context(Role::kClient, {});
  const auto server = context(Role::kServer, host_);
  for (uint64_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    random_.seed(seed);
    ASSERT_TRUE(run([&] { return handshake(client, server); }).ok());
    const Buffer sent = random_bytes(random_, 50'000);
    corrupt_after_ = 100 + random_() % 40'000;
    ASSERT_TRUE(run([&] { return send(*client_, Slice::copy(sent)); }).ok());
    Buffer received;
    EXPECT_FALSE(run([&] { return receive(*server_->connection, received, sent.size()); }).ok());
    EXPECT_TRUE(std::ranges::equal(received, ByteView(sent).first(received.size())));
  }
}

TEST_F(StreamTest, KeepsBufferedBytesThroughATimeoutAndAMove) {
  ASSERT_TRUE(run([&] { return handshake(context(Role::kClient, {}), context(Role::kServer, host_)); }).ok());
  Buffer received;
  EXPECT_EQ(run([&] { return receive(*server_->connection, received, 1); }).code(), ErrorCode::kNetwork);
  const Buffer sent = random_bytes(random_, 40'000);
  ASSERT_TRUE(run([&] { return send(*client_, Slice::copy(sent)); }).ok());
  ASSERT_TRUE(run([&] { return receive(*server_->connection, received, 20'001); }).ok());
  const auto moved = server_->connection->move_to(loop(1));
  EXPECT_FALSE(run([&] { return receive(*server_->connection, received, sent.size()); }).ok());
  ASSERT_TRUE(run([&] { return receive(*moved, received, sent.size()); }, 1).ok());
  EXPECT_EQ(received, sent);
}

TEST_F(StreamTest, VerifiesTheHostName) {
  const auto client = context(Role::kClient, {});
  const auto server = context(Role::kServer, host_);
  for (const std::string host : {"localhost", "127.0.0.1", "a.example.test"})
    EXPECT_TRUE(run([&] { return handshake(client, server, host); }).ok()) << host;
  // "server" is the common name.
  for (const std::string host : {"other", "127.0.0.2", "a.b.example.test", "server", ".example.test", ""})
    EXPECT_EQ(run([&] { return handshake(client, server, host); }).code(), ErrorCode::kAuthenticate) << host;
}

TEST_F(StreamTest, VerifiesClientCertificates) {
  const Identity alice = issue(authority_, "alice", {}, 24h).value();
  const Identity stranger = issue(make_authority("other CA", 24h).value(), "alice", {}, 24h).value();
  for (const std::string protocol : {"TLSv1.2", "TLSv1.3"}) {
    const auto server = context(Role::kServer, host_, protocol);
    const auto attempt = [&](const Identity& own) {
      return run([&] { return handshake(context(Role::kClient, own), server, "localhost", true); });
    };
    ASSERT_TRUE(attempt(alice).ok());
    EXPECT_EQ(server_->certificate_name, "alice");
    EXPECT_EQ(attempt(stranger).code(), ErrorCode::kAuthenticate);
    EXPECT_THAT(server_.error().message, HasSubstr("the client certificate of 'alice' is not trusted"));
    EXPECT_THAT(attempt({}).error().message, HasSubstr("requires a client certificate"));
    EXPECT_THAT(server_.error().message, HasSubstr("the client sent no certificate"));
  }
}

}  // namespace
}  // namespace strom::tls
