// What becomes of scans between the requests of their clients.
#include "server/core/scanners.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "kv/scan_testing.h"

namespace strom::server {
namespace {

using async::Task;
using std::chrono::seconds;

constexpr size_t kRow = 1;  // as few bytes as make pages of one row

Task<void> at_once(async::EventLoop& loop, std::vector<Task<Result<ScannerPage>>> calls,
                   std::vector<ErrorCode>& codes) {
  for (const auto& found : co_await async::when_all(loop, std::move(calls))) codes.push_back(found.code());
}

class ScannersTest : public ::testing::Test {
 protected:
  ScannersTest() {
    const ScannerLimits limits{.ttl = seconds(10), .per_bucket = 2, .per_server = 3, .page_bytes = 60};
    scanners_.configure(limits, count_);
  }
  // With so many rows of 10 bytes.
  std::shared_ptr<kv::Scan> scan(size_t rows) {
    return std::make_shared<kv::Scan>(test_->runtime(), loop(),
                                      std::make_unique<kv::NumberedValues>(std::vector<size_t>(rows, 10)));
  }
  static model::TableBucket bucket(int32_t number) {
    return {model::TableId(1), std::nullopt, model::BucketId(number)};
  }
  async::EventLoop& loop() { return test_->runtime().loop(0); }

  // Runs a call to its end. "1 2 +" for the rows of a page when there are more, or the name of the error.
  std::string wait(Task<Result<ScannerPage>> call) {
    std::optional<Result<ScannerPage>> found;
    test_->run([&] { return keep(std::move(call), found); });
    if (!found->ok()) return std::string(error_name(found->code()));
    last_ = (*found)->scanner;
    EXPECT_EQ((*found)->log_offset, model::Offset(77));
    return kv::NumberedValues::numbers((*found)->page.rows) + ((*found)->page.more ? "+" : "");
  }
  std::string open(size_t rows, size_t max_bytes, std::optional<int64_t> limit = std::nullopt) {
    return wait(scanners_.open(bucket(0), scan(rows), limit, max_bytes));
  }
  std::string next(std::string scanner, int32_t call, size_t max_bytes = kRow) {
    return wait(scanners_.next(std::move(scanner), call, max_bytes));
  }
  void close(const std::string& scanner) {
    test_->run([&] { return scanners_.close(scanner); });
  }
  // Nobody asks for so long.
  void be_silent(seconds time) {
    const async::Instant end = loop().now() + time;
    loop().schedule(end, [] {});
    test_->run_until([&] { return loop().now() >= end; });
    test_->run([&] { return scanners_.expire(); });
  }

  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("simulated", 1);
  std::shared_ptr<ScannerCount> count_ = std::make_shared<ScannerCount>();
  Scanners scanners_{test_->runtime(), 0};
  std::string last_;  // the id that came last

 private:
  static Task<void> keep(Task<Result<ScannerPage>> call, std::optional<Result<ScannerPage>>& found) {
    found.emplace(co_await std::move(call));
  }
};

// Pages of the client's size, but not above the server's; with the last one the scanner is gone.
TEST_F(ScannersTest, Pages) {
  EXPECT_EQ(open(5, kRow), "1 +");
  const std::string id = last_;
  EXPECT_EQ(id.size(), 32u);
  EXPECT_EQ(Scanners::shard_of(id), 0u);
  EXPECT_EQ(next(id, 1), "2 +");
  EXPECT_EQ(next(id, 2, SIZE_MAX), "3 4 5 ");
  EXPECT_EQ(next(id, 3), "UNKNOWN_SCANNER_ID");
  EXPECT_EQ(open(6, SIZE_MAX), "1 2 3 4 +");  // 60 bytes
  close(last_);
  EXPECT_EQ(count_->open, 0u);
}

// The limit counts over all pages; a bucket without rows needs no scanner.
TEST_F(ScannersTest, LimitsAndEmptyBuckets) {
  EXPECT_EQ(open(5, kRow, 2), "1 +");
  EXPECT_EQ(next(last_, 1, SIZE_MAX), "2 ");
  EXPECT_EQ(open(2, SIZE_MAX, 0), "1 2 ");  // none
  EXPECT_EQ(open(0, kRow), "");
  EXPECT_EQ(last_, "");
  EXPECT_EQ(count_->open, 0u);
}

// A call out of order says that an answer was lost: rows would be missing, so the scanner closes.
TEST_F(ScannersTest, CallsAreInOrder) {
  EXPECT_EQ(open(5, kRow), "1 +");
  const std::string id = last_;
  EXPECT_EQ(next(id, 0), "INVALID_SCAN_REQUEST");
  EXPECT_EQ(next(id, 1), "UNKNOWN_SCANNER_ID");
  EXPECT_EQ(count_->open, 0u);
}

// Two calls at once: the second is refused, the first is served, and the scan goes on.
TEST_F(ScannersTest, OneCallAtATime) {
  EXPECT_EQ(open(5, kRow), "1 +");
  const std::string id = last_;
  std::vector<Task<Result<ScannerPage>>> calls;
  for (int32_t call : {1, 1}) calls.push_back(scanners_.next(id, call, kRow));
  std::vector<ErrorCode> codes;
  test_->run([&] { return at_once(loop(), std::move(calls), codes); });
  EXPECT_EQ(codes, (std::vector{ErrorCode::kNone, ErrorCode::kInvalidScanRequest}));
  EXPECT_EQ(next(id, 2, SIZE_MAX), "3 4 5 ");
}

// D-66: as many as a bucket may have, and as many as the server, on all its shards; a closed one makes room.
TEST_F(ScannersTest, D66RoomIsLimited) {
  EXPECT_EQ(open(2, kRow), "1 +");
  const std::string first = last_;
  EXPECT_EQ(open(2, kRow), "1 +");
  EXPECT_EQ(open(2, kRow), "TOO_MANY_SCANNERS");
  EXPECT_EQ(wait(scanners_.open(bucket(1), scan(2), std::nullopt, kRow)), "1 +");
  EXPECT_EQ(wait(scanners_.open(bucket(2), scan(2), std::nullopt, kRow)), "TOO_MANY_SCANNERS");
  close(first);
  close(first);
  EXPECT_EQ(wait(scanners_.open(bucket(2), scan(2), std::nullopt, kRow)), "1 +");
  be_silent(seconds(11));
  EXPECT_EQ(count_->open, 0u);
}

// D-66: a scanner that was silent too long is known as expired for a while; each call gives it time again.
TEST_F(ScannersTest, D66SilentOnesExpire) {
  EXPECT_EQ(open(9, kRow), "1 +");
  const std::string id = last_;
  be_silent(seconds(8));
  EXPECT_EQ(next(id, 1), "2 +");
  be_silent(seconds(8));
  EXPECT_EQ(next(id, 2), "3 +");
  be_silent(seconds(11));
  EXPECT_EQ(next(id, 3), "SCANNER_EXPIRED");
  be_silent(seconds(19));
  EXPECT_EQ(next(id, 3), "SCANNER_EXPIRED");
  be_silent(seconds(2));
  EXPECT_EQ(next(id, 3), "UNKNOWN_SCANNER_ID");
}

// A state that closes ends its scans: their clients must begin anew, elsewhere.
TEST_F(ScannersTest, BucketsMove) {
  auto moved = scan(5);
  EXPECT_EQ(wait(scanners_.open(bucket(0), moved, std::nullopt, kRow)), "1 +");
  const std::string id = last_;
  test_->run([&] { return moved->end(); });
  EXPECT_EQ(count_->open, 0u);
  EXPECT_EQ(next(id, 1), "SCANNER_EXPIRED");
}

// Ids that no server gave.
TEST_F(ScannersTest, ForeignIds) {
  EXPECT_EQ(Scanners::shard_of(""), std::nullopt);
  EXPECT_EQ(Scanners::shard_of("000"), std::nullopt);
  EXPECT_EQ(Scanners::shard_of(std::string(32, 'x')), std::nullopt);
  EXPECT_EQ(Scanners::shard_of("-001" + std::string(28, '0')), std::nullopt);
  EXPECT_EQ(Scanners::shard_of("00ff" + std::string(28, 'x')), 255u);
}

}  // namespace
}  // namespace strom::server
