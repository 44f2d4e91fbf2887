// File ranges on the machine's sockets and on the simulator's.
#include "async/file_range.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"

namespace strom::async {
namespace {

// A file whose data has left the page cache.
class EvictedFile final : public File {
 public:
  explicit EvictedFile(std::shared_ptr<const File> file) : file_(std::move(file)) {}
  Result<size_t> read(uint64_t offset, MutableBytes into) const override {
    ++reads;
    return file_->read(offset, into);
  }
  std::optional<Result<size_t>> read_cached(uint64_t, MutableBytes) const override { return std::nullopt; }
  Status write(uint64_t, std::span<const ByteView>) override { return read_only(); }
  Status truncate(uint64_t) override { return read_only(); }
  Status sync() override { return read_only(); }
  Result<uint64_t> size() const override { return file_->size(); }

  mutable std::atomic<int> reads = 0;

 private:
  static Error read_only() { return make_error(ErrorCode::kLogStorage, "the file is read-only"); }
  std::shared_ptr<const File> file_;
};

class FileRanges : public testing::TestWithParam<std::string> {
 protected:
  // More than the buffers of two sockets hold, so that the sender has to wait.
  const size_t size_ = GetParam() == "system" ? 16 << 20 : 600 << 10;

  FileRanges() {
    while (content_.size() < size_) content_ += std::to_string(content_.size()) + std::string(1000, 'x');
    content_.resize(size_);
    file_->write(0, as_bytes(content_)).value();
    test_->run([this] { return connect(); });
  }
  void TearDown() override {
    test_->run([this] { return disconnect(); });
  }

  EventLoop& loop() { return test_->runtime().loop(0); }

  Task<void> connect() {
    Network& network = test_->runtime().network();
    auto listener = network.listen(loop(), {"localhost", 0}).value();
    auto accepting = start(loop(), listener->accept(loop()));
    receiver_ = (co_await network.connect(loop(), {"localhost", listener->local().port}, {})).value();
    sender_ = (co_await accepting.join()).value();
    listener->close();
  }

  FileRange range_of(std::shared_ptr<const File> file, Instant resident_at, uint64_t offset = 0) {
    const RangeSource source{std::move(file), revoked_, &test_->runtime().pool(), resident_at};
    return {std::make_shared<RangeSource>(source), offset, size_ - offset};
  }

  Task<Status> send_and_close(FileRange range) {
    const Status sent = co_await send_range(*sender_, loop(), std::move(range), {});
    sender_->close();
    co_return sent;
  }

  Task<void> disconnect() {
    sender_.reset();
    receiver_.reset();
    co_return;
  }

  Task<void> send_and_receive(FileRange range, std::function<void()> meanwhile, Status& status) {
    auto sending = start(loop(), send_and_close(range));
    meanwhile();
    Buffer buffer(64 << 10);
    while (true) {
      const Result<size_t> count = co_await receiver_->read(buffer, {});
      if (!count.ok() || *count == 0) break;
      received_ += as_text(ByteView(buffer).first(*count));
    }
    status = co_await sending.join();
  }

  Task<void> expect_unreadable(FileRange range) {
    EXPECT_EQ((co_await read_range(loop(), range)).code(), ErrorCode::kLogStorage);
  }

  Task<void> send_to_closed_peer() {
    receiver_.reset();
    for (int attempt = 0; attempt < 2; ++attempt) {
      const Deadline deadline = Deadline::after(loop(), std::chrono::seconds(10));
      const Status sent = co_await send_range(*sender_, loop(), range_of(file_, Instant::never()), deadline);
      EXPECT_EQ(sent.code(), ErrorCode::kNetwork);
    }
  }

  // Starts to send `range`, calls `meanwhile` before the receiver has read anything, and receives the rest.
  Status transfer(FileRange range, const std::function<void()>& meanwhile = [] {}) {
    Status status;
    test_->run([&] { return send_and_receive(range, meanwhile, status); });
    return status;
  }

  std::unique_ptr<TestRuntime> test_ = make_test_runtime(GetParam());
  const std::string path_ = join_path(test_->directory(), "f");
  std::shared_ptr<File> file_ = test_->runtime().disk().open(path_, OpenMode::kCreate).value();
  std::shared_ptr<std::atomic<bool>> revoked_ = std::make_shared<std::atomic<bool>>(false);
  std::string content_;
  std::string received_;
  std::unique_ptr<Connection> sender_;
  std::unique_ptr<Connection> receiver_;
};

INSTANTIATE_TEST_SUITE_P(Kinds, FileRanges, testing::Values("system", "simulated"),
                         [](const auto& info) { return info.param; });

constexpr Instant kLongAgo{INT64_MIN / 2};

TEST_P(FileRanges, ArriveWholeThoughTheFileIsDeleted) {
  const auto remove = [this] { test_->runtime().disk().remove(path_).value(); };
  EXPECT_TRUE(transfer(range_of(file_, kLongAgo, 4097), remove).ok());
  EXPECT_TRUE(received_ == content_.substr(4097));
}

TEST_P(FileRanges, EvictedBytesAreReadOnceOnThePool) {
  const auto evicted = std::make_shared<EvictedFile>(file_);
  EXPECT_TRUE(transfer(range_of(evicted, kLongAgo)).ok());
  EXPECT_TRUE(received_ == content_);
  EXPECT_EQ(evicted->reads, 1);
}

// sendfile(2) refuses this file, which has no descriptor.
TEST_P(FileRanges, AreCopiedWhereTheSystemRefuses) {
  EXPECT_TRUE(transfer(range_of(std::make_shared<EvictedFile>(file_), Instant::never())).ok());
  EXPECT_TRUE(received_ == content_);
}

TEST_P(FileRanges, RevocationStopsTheTransfer) {
  const FileRange range = range_of(file_, Instant::never());
  EXPECT_EQ(transfer(range, [this] { *revoked_ = true; }).code(), ErrorCode::kLogStorage);
  EXPECT_LT(received_.size(), size_);
  EXPECT_TRUE(content_.starts_with(received_));
  test_->run([&] { return expect_unreadable(range); });
}

TEST_P(FileRanges, AShortFileIsAnError) {
  file_->truncate(1000).value();
  EXPECT_EQ(transfer(range_of(file_, Instant::never())).code(), ErrorCode::kLogStorage);
  EXPECT_TRUE(content_.starts_with(received_));
}

// This process does not ignore SIGPIPE, which the second attempt would raise.
TEST_P(FileRanges, AClosedPeerRaisesNoSignal) {
  test_->run([this] { return send_to_closed_peer(); });
}

TEST(PosixDisk, KnowsWhatIsInThePageCache) {
  const auto test = make_test_runtime("system");
  const auto file = test->runtime().disk().open(join_path(test->directory(), "f"), OpenMode::kCreate).value();
  file->write(0, Buffer(100'000, 1)).value();
  file->truncate(64 << 20).value();  // a hole has no pages
  EXPECT_TRUE(file->is_resident(5, 99'995));
  EXPECT_FALSE(file->is_resident(5, 32 << 20));
}

}  // namespace
}  // namespace strom::async
