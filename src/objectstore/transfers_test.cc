// Counts the requests and the memory of concurrent transfers, against a distant store in virtual time.
#include <gmock/gmock.h>

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/parts.h"
#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

using async::Task;
using Fault = SimulatedStore::Fault;
using namespace std::chrono_literals;

constexpr uint64_t kTestPartBytes = uint64_t{256} << 10;

// Delays each request, and counts those that carry data of a transfer.
class DistantStore final : public Transport {
 public:
  DistantStore(async::EventLoop& loop, std::shared_ptr<SimulatedStore> store)
      : loop_(loop), store_(std::move(store)) {}

  Cancel send(Request request, Done<Response> done) override {
    const size_t counted = request.background && request.method != "POST" ? 1 : 0;
    in_flight += counted;
    most_in_flight = std::max(most_in_flight, in_flight);
    const async::Duration delay = counted > 0 ? data_latency : async::Duration(30ms);
    loop_.schedule(loop_.now() + delay,
                   [this, counted, request = std::move(request), done = std::move(done)] {
                     in_flight -= counted;
                     store_->send(request, done);
                   });
    return [] {};
  }
  void find_credentials(Done<Credentials> done) override { store_->find_credentials(std::move(done)); }

  async::Duration data_latency = 30ms;
  size_t in_flight = 0;
  size_t most_in_flight = 0;

 private:
  async::EventLoop& loop_;
  const std::shared_ptr<SimulatedStore> store_;
};

class Transfers : public FileSystemFixture {
 protected:
  void open_distant(uint64_t budget_parts, uint64_t seed = 1, async::Duration timeout = 10s) {
    Config config = SimulatedStore::config();
    config.part_bytes = kTestPartBytes;
    config.request_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(timeout);
    open_simulated(config, seed);
    distant_ = std::make_shared<DistantStore>(loop(), store_);
    files_ = S3FileSystem::open(runtime(), "s3://bucket/root/", config, distant_).value();
    files_->use_budget(fs::TransferBudget::create(budget_parts * kTestPartBytes, 4));
    settle_probes();
  }
  fs::Content make_source(uint64_t size) {
    const Buffer content = pattern(size);
    runtime().disk().replace_file(local("source"), content).value();
    return {size, crc32c(content)};
  }
  Task<Result<fs::Content>> upload(int number = 0, async::Deadline deadline = {}) {
    return files_->upload(loop(), {local("source"), path(std::to_string(number))}, deadline);
  }
  Task<Result<fs::Content>> download(int number = 0, async::Deadline deadline = {}) {
    return files_->download(loop(), {path(std::to_string(number)), local(fmt::format("to/{}", number))},
                            deadline);
  }
  std::vector<Result<fs::Content>> upload_all(size_t files) {
    std::vector<Task<Result<fs::Content>>> uploads;
    while (uploads.size() < files) uploads.push_back(upload(static_cast<int>(uploads.size())));
    return run(async::when_all(loop(), std::move(uploads)));
  }
  fs::TransferBudget::Usage usage() { return files_->budget()->usage(); }
  void expect_nothing_left() {
    advance(5s);
    EXPECT_EQ(store_->open_uploads(), 0U);
    EXPECT_EQ(usage().leased_bytes, 0U);
    EXPECT_TRUE(!runtime().disk().exists(local("to")) || runtime().disk().list(local("to")).value().empty());
  }

  std::shared_ptr<DistantStore> distant_;
};

TEST_F(Transfers, OneLargeFileHasEightRequestsInFlight) {
  open_distant(16);
  const fs::Content expected = make_source(20 * kTestPartBytes + 7);
  EXPECT_EQ(run(upload()).value(), expected);
  EXPECT_EQ(std::exchange(distant_->most_in_flight, 0), fs::kPartsInFlight);
  EXPECT_EQ(run(download()).value(), expected);
  EXPECT_GE(std::exchange(distant_->most_in_flight, 0), fs::kPartsInFlight - 1);
  EXPECT_EQ(fs::content_of(runtime().disk(), local("to/0")).value(), expected);
  EXPECT_EQ(crc32c(run(files_->prefetch_range(loop(), path("0"), 0, UINT64_MAX)).value()), expected.crc32c);
  EXPECT_EQ(distant_->most_in_flight, fs::kPartsInFlight);
}

TEST_F(Transfers, TenTimesTheBudgetPassesThroughReusedBuffersThatAreThenReleased) {
  open_distant(8);
  const fs::Content expected = make_source(16 * kTestPartBytes);
  for (const auto& uploaded : upload_all(5)) EXPECT_EQ(uploaded.value(), expected);
  const auto download_one = [this](int number) { return download(number); };
  for (const auto& downloaded : run(async::for_each(loop(), std::vector{0, 1, 2, 3, 4}, 5, download_one)))
    EXPECT_EQ(downloaded.value(), expected);
  EXPECT_EQ(distant_->most_in_flight, 6U);
  EXPECT_LE(usage().peak_bytes, 8 * kTestPartBytes);
  EXPECT_LE(usage().allocated_bytes, 8 * kTestPartBytes);
  advance(5s);
  EXPECT_EQ(usage().leased_bytes + usage().idle_bytes, 0U);
}

TEST_F(Transfers, AFailedPartLeavesNoObjectAndNoFile) {
  open_distant(16);
  make_source(20 * kTestPartBytes);
  store_->faults = [](const Request& request) {
    return request.target.contains("partNumber=11&") ? Fault::kRefused : Fault::kNone;
  };
  EXPECT_EQ(run(upload()).code(), ErrorCode::kRequestTimeOut);
  EXPECT_TRUE(store_->keys().empty());
  advance(2s);
  store_->faults = [](const Request& request) {
    const std::string range = fmt::format("bytes={}-", 11 * kTestPartBytes);
    const bool is_hit = request.method == "GET" && request.headers.at("range").starts_with(range);
    return is_hit ? Fault::kThrottled : Fault::kNone;
  };
  ASSERT_TRUE(run(upload()).ok());
  EXPECT_EQ(run(download()).code(), ErrorCode::kRequestTimeOut);
  expect_nothing_left();
}

TEST_F(Transfers, CancellationLeavesNoObjectAndNoFile) {
  for (const bool uploads : {true, false}) {
    for (size_t requests = 2; requests <= 12; requests += 5) {
      SCOPED_TRACE(fmt::format("uploads={} requests={}", uploads, requests));
      open_distant(8);
      make_source(20 * kTestPartBytes);
      if (!uploads) run(upload()).value();
      async::StopSource stop;
      store_->faults = [&stop, left = requests](const Request&) mutable {
        if (--left == 0) stop.request_stop();
        return Fault::kNone;
      };
      const auto deadline = async::Deadline::until_stopped(stop);
      const auto cancelled = run(uploads ? upload(0, deadline) : download(0, deadline));
      ASSERT_EQ(cancelled.code(), ErrorCode::kStorage);
      EXPECT_THAT(cancelled.error().message, ::testing::HasSubstr("was cancelled"));
      expect_nothing_left();
      EXPECT_EQ(store_->keys().size(), uploads ? 0U : 1U);
    }
  }
}

TEST_F(Transfers, AShutdownAbortsTheRunningUploads) {
  open_distant(16);
  make_source(20 * kTestPartBytes);
  store_->faults = [this](const Request& request) {
    if (request.target.contains("partNumber=5&")) files_->shutdown();
    return Fault::kNone;
  };
  for (const auto& uploaded : upload_all(3)) EXPECT_EQ(uploaded.code(), ErrorCode::kStorage);
  expect_nothing_left();
  EXPECT_TRUE(store_->keys().empty());
}

Task<Result<fs::Content>> replace_during(fs::FileSystem& files, async::EventLoop& loop, std::string path,
                                         Task<Result<fs::Content>> download) {
  auto running = async::start(loop, std::move(download));
  co_await async::sleep_until(loop, async::Deadline::after(loop, 50ms));
  (co_await files.write(loop, std::move(path), Buffer(40 * kTestPartBytes))).value();
  co_return co_await running.join();
}

TEST_F(Transfers, ADownloadNeverMixesTwoVersions) {
  open_distant(16);
  make_source(40 * kTestPartBytes);
  run(upload()).value();
  const auto mixed = run(replace_during(*files_, loop(), path("0"), download()));
  ASSERT_FALSE(mixed.ok());
  EXPECT_THAT(mixed.error().message, ::testing::HasSubstr("replaced meanwhile"));
  expect_nothing_left();
}

// Returns how long a small write and a small read take while `uploads` are running.
Task<async::Duration> time_small_calls(fs::FileSystem& files, async::EventLoop& loop,
                                       std::vector<Task<Result<fs::Content>>> uploads) {
  auto running = async::start(loop, async::when_all(loop, std::move(uploads)));
  co_await async::sleep_until(loop, async::Deadline::after(loop, 500ms));
  const async::Instant begin = loop.now();
  const std::string path = files.root() + "/descriptor";
  (co_await files.write_immutable(loop, path, Buffer(10), {})).value();
  (void)(co_await files.read(loop, path)).value();
  const async::Duration elapsed = loop.now() - begin;
  for (const auto& uploaded : co_await running.join()) EXPECT_TRUE(uploaded.ok());
  co_return elapsed;
}

// The small budget runs out of memory, and the large one out of connections.
TEST_F(Transfers, SmallFilesDoNotWaitBehindTransfers) {
  for (const uint64_t budget_parts : {8, 1000}) {
    open_distant(budget_parts);
    make_source(8 * kTestPartBytes);
    distant_->data_latency = 2s;
    std::vector<Task<Result<fs::Content>>> uploads;
    while (uploads.size() < 6) uploads.push_back(upload(static_cast<int>(uploads.size())));
    EXPECT_LT(run(time_small_calls(*files_, loop(), std::move(uploads))), 70ms);
    EXPECT_EQ(distant_->most_in_flight, budget_parts == 8 ? 6U : 24U);
  }
}

TEST_F(Transfers, SlowDownLowersTheConcurrencyUntilItEnds) {
  open_distant(1000);
  const fs::Content expected = make_source(16 * kTestPartBytes);
  size_t throttled = 0;
  store_->faults = [&](const Request&) {
    if (distant_->in_flight < 4) return Fault::kNone;
    ++throttled;
    return Fault::kThrottled;
  };
  for (const auto& uploaded : upload_all(6)) EXPECT_EQ(uploaded.value(), expected);
  EXPECT_GT(throttled, 0U);
  EXPECT_LT(throttled, 96U) << "more requests were throttled than there are parts";
  store_->faults = [](const Request&) { return Fault::kNone; };
  (void)upload_all(6);
  distant_->most_in_flight = 0;
  (void)upload_all(2);
  EXPECT_GE(distant_->most_in_flight, 12U);
}

TEST_F(Transfers, AnOutageDoesNotTimeOutEachQueuedFile) {
  open_distant(1000, 1, 200ms);
  make_source(10);
  store_->faults = [](const Request&) { return Fault::kSlow; };
  // The limit on requests is down to one in the later rounds.
  for (int round = 0; round < 8; ++round) {
    const async::Instant begin = loop().now();
    for (const auto& uploaded : upload_all(50)) EXPECT_EQ(uploaded.code(), ErrorCode::kRequestTimeOut);
    EXPECT_LT(loop().now() - begin, 2s);
    advance(2s);
  }
}

TEST_F(Transfers, RandomFaultsAndSizesKeepTheContent) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    open_distant(seed, seed, 200ms);
    store_->inject_random_faults(30);
    const fs::Content expected = make_source(runtime().random() % (10 * kTestPartBytes));
    ASSERT_EQ(run(upload()).value(), expected);
    ASSERT_EQ(crc32c(*store_->find("root/0")), expected.crc32c);
    ASSERT_EQ(run(download()).value(), expected);
    ASSERT_EQ(fs::content_of(runtime().disk(), local("to/0")).value(), expected);
    EXPECT_LE(usage().peak_bytes, seed * kTestPartBytes);
  }
}

}  // namespace
}  // namespace strom::objectstore
