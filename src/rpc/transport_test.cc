// Responses on their way from a message to the connection: file ranges, and memory that is charged late.
#include "rpc/transport.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "rpc/frame.h"
#include "rpc/messages/fetch_log.h"

namespace strom::rpc {
namespace {

// Keeps what is written to it. While `stalled`, writes wait.
class RecordingConnection final : public async::Connection {
 public:
  explicit RecordingConnection(async::EventLoop& loop) : resumed(loop) {}
  async::Task<Result<size_t>> read(MutableBytes, async::Deadline) override { co_return size_t{0}; }
  async::Task<Status> write(std::vector<Slice> parts, async::Deadline deadline) override {
    while (stalled) co_await resumed.wait(deadline);
    for (const Slice& part : parts) written += as_text(part.view());
    co_return Status();
  }
  void close() override {}
  std::unique_ptr<Connection> move_to(async::EventLoop&) override { return nullptr; }
  std::string peer() const override { return "recording"; }

  std::string written;
  bool stalled = false;
  async::WaitList resumed;
};

class TransportOutput : public ::testing::Test {
 protected:
  TransportOutput() {
    for (int i = 0; content_.size() < (3 << 20); ++i) content_ += std::to_string(i) + std::string(100, '.');
    auto file = test_->runtime().disk().open(test_->directory() + "/f", async::OpenMode::kCreate).value();
    file->write(0, as_bytes(content_)).value();
    source_ = std::make_shared<async::RangeSource>(
        async::RangeSource{std::move(file), revoked_, &test_->runtime().pool(), loop_.now()});
  }

  // The same response twice: with some of its records as file ranges, and with all in memory.
  std::pair<Payload, Payload> random_frames() {
    const auto below = [this](size_t bound) { return test_->runtime().random() % bound; };
    FetchLogResponse mixed{{{model::TableId(1), {}}}};
    FetchLogResponse copied = mixed;
    for (size_t buckets = below(4); buckets > 0; --buckets) {
      Payload records;
      std::string bytes;
      for (size_t parts = below(4); parts > 0; --parts) {
        const size_t offset = below(1 << 20);
        const size_t size = below(std::array{3, 600, 9000, 9000, 1'500'000}[below(5)]);
        below(2) == 0 ? records.add(async::FileRange{source_, offset, size})
                      : records.add(Slice::own(content_.substr(offset, size)));
        bytes += content_.substr(offset, size);
      }
      mixed.tables[0].buckets.push_back({.records = records, .leader_end = model::Offset(7)});
      copied.tables[0].buckets.push_back(
          {.records = Slice::own(std::move(bytes)), .leader_end = model::Offset(7)});
    }
    return {encode_response(RequestId(1), mixed.encode()), encode_response(RequestId(1), copied.encode())};
  }

  async::Task<void> drain() {
    while (transport_.writing()) co_await transport_.progress().wait({});
  }

  async::Task<void> compare_ranges_with_copies() {
    for (int round = 0; round < 20; ++round) {
      std::string expected;
      for (int i = 0; i < 3; ++i) {
        const auto [mixed, copied] = random_frames();
        const std::string bytes = to_string(copied.flatten().view());
        const Payload loaded = (co_await load_file_ranges(loop_, mixed)).value();
        EXPECT_TRUE(to_string(loaded.flatten().view()) == bytes);
        expected += bytes;
        transport_.send(mixed, account_->charge(mixed.size()), /*more_follows=*/round % 2 == 0);
        if (round % 4 == 3) co_await drain();
      }
      co_await drain();
      EXPECT_TRUE(std::exchange(connection_->written, {}) == expected) << round;
      EXPECT_EQ(budget_->used(), 0u);
    }
  }

  async::Task<void> send_revoked_range() {
    Payload frame(Slice::own(std::string("head")));
    frame.add(async::FileRange{source_, 0, 100'000});
    frame.add(Slice::own(std::string("tail")));
    *revoked_ = true;
    transport_.send(frame, account_->charge(frame.size()), /*more_follows=*/false);
    co_await drain();
  }

  async::Task<void> check_charges() {
    for (const size_t used : {0, 100, 200}) {
      transport_.send(Slice::own(std::string(100, 'x')), {}, /*more_follows=*/false);
      transport_.charge_if_unsent(*account_);
      EXPECT_EQ(budget_->used(), used);
      connection_->stalled = true;
    }
    connection_->stalled = false;
    connection_->resumed.notify_all();
    co_await drain();
  }

  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("simulated");
  async::EventLoop& loop_ = test_->runtime().loop(0);
  const Limits limits_;
  const RpcMetrics metrics_;
  std::shared_ptr<async::Budget> budget_ = async::Budget::create(loop_, 1 << 20);
  std::shared_ptr<async::Account> account_ = budget_->open_account();
  RecordingConnection* connection_ = new RecordingConnection(loop_);
  Transport transport_{loop_, limits_, metrics_, std::unique_ptr<async::Connection>(connection_), {}};
  std::string content_;
  std::shared_ptr<std::atomic<bool>> revoked_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<const async::RangeSource> source_;
};

TEST_F(TransportOutput, FileRangesGiveTheSameBytesAsCopies) {
  test_->run([this] { return compare_ranges_with_copies(); });
  EXPECT_EQ(source_.use_count(), 1);
}

TEST_F(TransportOutput, ARevokedRangeClosesTheConnection) {
  test_->run([this] { return send_revoked_range(); });
  EXPECT_EQ(connection_->written, "head");
  EXPECT_TRUE(transport_.closed());
  EXPECT_EQ(budget_->used(), 0u);
}

// INV-10: a response without a reservation counts as soon as it has to wait.
TEST_F(TransportOutput, OnlyUnsentFramesAreCharged) {
  test_->run([this] { return check_charges(); });
  EXPECT_EQ(connection_->written.size(), 300u);
  EXPECT_EQ(budget_->used(), 0u);
}

}  // namespace
}  // namespace strom::rpc
