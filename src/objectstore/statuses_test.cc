// Only a store's own "no such object" proves a loss. Every kind of read meets every HTTP status from 300 to
// 599 on every kind of store.
#include <gmock/gmock.h>

#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

class ReadStatuses : public FileSystemFixture, public ::testing::WithParamInterface<StoreKind> {
 protected:
  static constexpr size_t kStatusPartBytes = 1024;

  void SetUp() override {
    Config config = SimulatedStore::config(GetParam());
    config.part_bytes = kStatusPartBytes;
    open_simulated(config);
    run(files_->verify(loop())).value();
    write("file", std::string(kStatusPartBytes + 1, 'x')).value();
  }

  // Replaces the responses to the reads whose range begins with `range`.
  void reject_reads(int status, std::string body, std::string range = "bytes=") {
    store_->requests.clear();
    store_->rewrite = [status, body = std::move(body), range = std::move(range)](const Request& request,
                                                                                 Response& response) {
      if (request.headers.contains("range") && request.headers.at("range").starts_with(range))
        response = {.status = status, .headers = {}, .body = buffer_of(body)};
    };
  }

  Result<fs::Content> download(std::string_view name) {
    return run(files_->download(loop(), {path(name), local("copy")}));
  }

  template <class T>
  static void expect_no_loss(const Result<T>& result, const std::string& phrase) {
    ASSERT_FALSE(result.ok());
    EXPECT_TRUE(fs::may_be_intact(result.error())) << result.error().message;
    EXPECT_THAT(result.error().message, ::testing::HasSubstr(phrase));
  }
};

TEST_P(ReadStatuses, NoStatusAloneIsALoss) {
  for (int status = 300; status < 600; ++status) {
    const std::string name = fmt::format("HTTP {}", status);
    SCOPED_TRACE(name);
    for (const char* body : {"", "<Error><Code>BlobArchived</Code></Error>"}) {
      reject_reads(status, body);
      expect_no_loss(read("file"), name);
      expect_no_loss(run(files_->read_range(loop(), path("file"), 1, 2)), name);
      expect_no_loss(run(files_->prefetch_range(loop(), path("file"), 1, 2)), name);
      expect_no_loss(run(files_->read_into(loop(), path("file"), 0, SharedBuffer(2))), name);
      expect_no_loss(download("file"), name);
    }
    reject_reads(status, "", fmt::format("bytes={}-", kStatusPartBytes));
    expect_no_loss(read("file"), "file");
    expect_no_loss(download("file"), "file");
  }
}

TEST_P(ReadStatuses, AStoreThatFailsEveryRequestHasLostNothing) {
  for (int status = 300; status < 600; ++status) {
    const std::string name = fmt::format("HTTP {}", status);
    SCOPED_TRACE(name);
    store_->rewrite = [status](const Request&, Response& response) {
      response = {.status = status, .headers = {{"content-length", "0"}}, .body = {}};
    };
    expect_no_loss(read("file"), name);
    expect_no_loss(run(files_->list(loop(), path(""))), name);
    expect_no_loss(run(files_->list_tree(loop(), path(""))), name);
    expect_no_loss(run(files_->list_after(loop(), path(""), "a")), name);
  }
}

// The response to the first attempt is lost, so the writer asks who has written the object.
TEST_P(ReadStatuses, NoStatusMakesTheWinnerOfACreateALoser) {
  settle_probes();
  for (int status = 300; status < 600; ++status) {
    store_->faults = [sent = 0](const Request&) mutable {
      return sent++ == 0 ? SimulatedStore::Fault::kResponseLost : SimulatedStore::Fault::kNone;
    };
    store_->rewrite = [status](const Request& request, Response& response) {
      if (request.method == "HEAD" || request.method == "GET") response = {.status = status};
    };
    EXPECT_FALSE(run(files_->create(loop(), path(fmt::to_string(status)), {})).ok()) << status;
  }
}

TEST_P(ReadStatuses, AnAbsentObjectIsLostOnlyIfItsBucketExists) {
  EXPECT_FALSE(fs::may_be_intact(download("absent").error()));
  store_->has_bucket = false;
  expect_no_loss(download("absent"), "HTTP 404");
}

TEST_P(ReadStatuses, TheSizeConfirmsARangePastTheEnd) {
  write("empty", "").value();
  reject_reads(416, "Request range not satisfiable");
  EXPECT_EQ(read("empty").value(), Buffer());
  EXPECT_EQ(run(files_->read_range(loop(), path("file"), kStatusPartBytes + 1, 1)).value(), Buffer());
  expect_no_loss(run(files_->read_range(loop(), path("file"), kStatusPartBytes, 1)), "HTTP 416");
}

INSTANTIATE_TEST_SUITE_P(Stores, ReadStatuses,
                         ::testing::Values(StoreKind::kS3, StoreKind::kOss, StoreKind::kCos, StoreKind::kObs,
                                           StoreKind::kAzure, StoreKind::kGcs));

}  // namespace
}  // namespace strom::objectstore
