// Outages, throttling, lost responses and expiring credentials, against the simulated store in virtual time.
#include <gmock/gmock.h>

#include "async/join.h"
#include "base/strings.h"
#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

using async::Task;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using Fault = SimulatedStore::Fault;
using namespace std::chrono_literals;

class Faults : public FileSystemFixture {
 protected:
  Faults() {
    open_simulated();
    settle_probes();
  }
  void always(Fault fault) {
    store_->faults = [fault](const Request&) { return fault; };
  }
  // The first request whose method and target begin like this gets the fault.
  void once(std::string begin, Fault fault) {
    store_->faults = [begin = std::move(begin), fault](const Request& request) mutable {
      return (request.method + " " + request.target).starts_with(begin) ? std::exchange(fault, Fault::kNone)
                                                                        : Fault::kNone;
    };
  }
  Result<fs::Content> upload(size_t size) {
    runtime().disk().replace_file(local("source"), pattern(size)).value();
    return run(files_->upload(loop(), {local("source"), path("f")}));
  }
  Result<fs::AccessToken> token() { return run(files_->access_token(loop(), {})); }
  std::string last_body() { return form_decode(as_text(store_->requests.back().body.view())); }
};

TEST_F(Faults, ThrottlingIsRetriedWithBackoffAndThenTransient) {
  always(Fault::kThrottled);
  const async::Instant begin = loop().now();
  const Status failed = write("f", "x");
  EXPECT_TRUE(fs::is_transient(failed.error()));
  EXPECT_THAT(failed.error().message, AllOf(HasSubstr(path("f")), HasSubstr("HTTP 503 SlowDown")));
  EXPECT_EQ(store_->requests.size(), 8U);
  EXPECT_GT(loop().now() - begin, 2s);
  once("PUT", Fault::kThrottled);
  EXPECT_TRUE(write("f", "x").ok());
}

TEST_F(Faults, AnOutageDoesNotTimeOutEachQueuedRequest) {
  always(Fault::kSlow);
  const auto read_one = [this](int) { return files_->read(loop(), path("f")); };
  for (const auto& result : run(async::for_each(loop(), std::vector<int>(500), 500, read_one)))
    EXPECT_EQ(result.code(), ErrorCode::kRequestTimeOut);
  EXPECT_LE(store_->requests.size(), 2 * SimulatedStore::config().max_connections);
  always(Fault::kNone);
  advance(2s);
  EXPECT_TRUE(write("f", "x").ok());
}

class SlowRequests : public Faults {
 protected:
  SlowRequests() {
    Config config = SimulatedStore::config();
    config.request_timeout = 30s;
    config.max_connections = 16;
    open_simulated(config);
    settle_probes();
  }
  async::Deadline soon() { return async::Deadline::after(loop(), 3s); }
  auto hedges() const { return std::ranges::count_if(store_->requests, &Request::new_connection); }
};

TEST_F(SlowRequests, SmallOnesAreRepeatedOnANewConnection) {
  store_->faults = [](const Request& request) {
    return request.new_connection ? Fault::kNone : Fault::kSlow;
  };
  EXPECT_TRUE(run(files_->write_immutable(loop(), path("d/f"), {1, 2}, soon())).ok());
  EXPECT_EQ(run(files_->read(loop(), path("d/f"), soon())).value(), (Buffer{1, 2}));
  EXPECT_EQ(run(files_->read(loop(), path("d/g"), soon())).value(), std::nullopt);
  EXPECT_EQ(run(files_->read_range(loop(), path("d/f"), 1, 1, soon())).value(), Buffer{2});
  EXPECT_EQ(run(files_->list(loop(), path("d"), soon())).value().size(), 1U);
  EXPECT_EQ(hedges(), 5);
}

TEST_F(SlowRequests, OverwritesConditionalWritesAndDeletionsAreNotRepeated) {
  always(Fault::kSlow);
  EXPECT_FALSE(run(files_->write(loop(), path("f"), {1}, soon())).ok());
  EXPECT_FALSE(run(files_->create(loop(), path("g"), {1}, soon())).ok());
  EXPECT_FALSE(run(files_->remove(loop(), path("f"), soon())).ok());
  EXPECT_EQ(store_->requests.size(), 3U);
}

TEST_F(SlowRequests, FourAreRepeatedAtOnce) {
  always(Fault::kSlow);
  const auto read_one = [this](int) { return files_->read(loop(), path("f"), soon()); };
  run(async::for_each(loop(), std::vector<int>(12), 12, read_one));
  EXPECT_EQ(hedges(), 4);
}

TEST_F(SlowRequests, AFailedRepetitionIsFollowedByAnother) {
  store_->faults = [sent = size_t{0}](const Request&) mutable {
    return std::array{Fault::kSlow, Fault::kThrottled, Fault::kNone}.at(sent++);
  };
  EXPECT_TRUE(run(files_->read(loop(), path("f"), async::Deadline::after(loop(), 7s))).ok());
  EXPECT_EQ(hedges(), 2);
}

TEST_F(Faults, DeadlineAndShutdownEndAHangingRequest) {
  always(Fault::kSlow);
  async::Instant begin = loop().now();
  EXPECT_EQ(run(files_->read(loop(), path("f"), async::Deadline::after(loop(), 10ms))).code(),
            ErrorCode::kRequestTimeOut);
  EXPECT_LT(loop().now() - begin, 20ms);
  store_->faults = [this](const Request&) {
    loop().post([this] { files_->shutdown(); });
    return Fault::kSlow;
  };
  begin = loop().now();
  EXPECT_EQ(read("f").code(), ErrorCode::kStorage);
  EXPECT_LT(loop().now() - begin, SimulatedStore::config().request_timeout);
}

TEST_F(Faults, ALostResponseDoesNotHideWhoCreatedTheFile) {
  once("PUT", Fault::kResponseLost);
  EXPECT_TRUE(run(files_->create(loop(), path("f"), {1})).value());
  once("PUT", Fault::kResponseLost);
  EXPECT_FALSE(run(files_->create(loop(), path("f"), {1})).value());
}

TEST_F(Faults, ALostResponseDoesNotFailACompletedUpload) {
  once("POST /bucket/root/f?uploadId", Fault::kResponseLost);
  EXPECT_TRUE(upload(3 << 19).ok());
  EXPECT_TRUE(read("f").value() == pattern(3 << 19));
}

TEST_F(Faults, AFailedUploadIsAborted) {
  store_->faults = [](const Request& request) {
    return request.target.contains("partNumber=2") ? Fault::kThrottled : Fault::kNone;
  };
  EXPECT_EQ(upload(3 << 19).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(store_->open_uploads(), 0U);
  EXPECT_EQ(read("f").value(), std::nullopt);
}

TEST_F(Faults, AMissingBucketIsNotAMissingFile) {
  EXPECT_THAT(run(files_->read(loop(), "s3://other/f")).error().message, HasSubstr("NoSuchBucket"));
  EXPECT_FALSE(run(files_->remove(loop(), "s3://other/f")).ok());
  EXPECT_FALSE(run(files_->list(loop(), "s3://other/f")).ok());
  EXPECT_THAT(run(files_->remove_all(loop(), "s3://bucket/")).error().message, HasSubstr("refusing"));
}

// Whatever faults the seed picks, the store holds what a map holds after the same calls.
TEST_F(Faults, RandomCallsMatchAModel) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Config config = SimulatedStore::config();
    config.part_bytes = 16;
    open_simulated(config, seed);
    store_->inject_random_faults(40);
    std::optional<Buffer> model;
    for (int step = 0; step < 30; ++step) {
      const Buffer content = pattern(runtime().random() % 60);
      const uint64_t call = runtime().random() % 3;
      if (call == 0) {
        ASSERT_TRUE(upload(content.size()).ok());
        model = content;
      } else if (call == 1) {
        ASSERT_EQ(run(files_->create(loop(), path("f"), content)).value(), !model);
        model = model.value_or(content);
      } else {
        ASSERT_TRUE(run(files_->remove_all(loop(), files_->root())).ok());
        model.reset();
      }
      ASSERT_EQ(read("f").value(), model);
    }
  }
}

TEST_F(Faults, TokensAreTemporaryReadOnlyAndOutliveAnOutageOfSts) {
  const fs::AccessToken first = token().value();
  EXPECT_THAT(first.token, AllOf(HasSubstr("temporary-key"), Not(HasSubstr("server-"))));
  EXPECT_THAT(last_body(), AllOf(HasSubstr("Action=AssumeRole&"), HasSubstr("arn:aws:s3:::bucket/root/*"),
                                 Not(HasSubstr("Put"))));
  EXPECT_EQ(token().value().token, first.token);
  EXPECT_EQ(store_->requests.size(), 1U);
  always(Fault::kRefused);
  for (int i = 0; i < 2; ++i) {
    advance(20s);
    EXPECT_EQ(token().value().token, first.token);
  }
  advance(20s);
  EXPECT_THAT(token().error().message, HasSubstr("s3.assumed.role.sts.endpoint"));
}

TEST_F(Faults, AwsWithoutARoleOrFederationGetsASessionToken) {
  Config config = SimulatedStore::config();
  config.sts_endpoint.host = "sts.us-test-1.amazonaws.com";  // only a name: the store is simulated
  open_simulated(config);
  store_->denied_actions = {"GetFederationToken"};
  EXPECT_TRUE(token().ok());
  EXPECT_THAT(last_body(), HasSubstr("Action=GetSessionToken"));
}

TEST_F(Faults, AwsWithoutARoleGetsAFederationTokenForAScope) {
  Config config = SimulatedStore::config();
  config.sts_endpoint.host = "sts.us-test-1.amazonaws.com";  // only a name: the store is simulated
  open_simulated(config);
  EXPECT_TRUE(run(files_->scoped_token(loop(), {"al ice", {path("log/db/t-1")}, {}})).ok());
  EXPECT_THAT(last_body(), AllOf(HasSubstr("Action=GetFederationToken&Name=strom-al-ice&Policy="),
                                 HasSubstr("bucket/root/log/db/t-1/*"), Not(HasSubstr("ListBucket"))));
}

TEST_F(Faults, AWebIdentityIsRenewedAndNeverReplacedByAnother) {
  Config config = SimulatedStore::config();
  config.credentials.reset();
  config.web_identity = WebIdentity{"data/token", "arn:server", "strom"};
  config.role_arn = "arn:clients";
  open_simulated(config);
  runtime().disk().replace_file("data/token", as_bytes("valid-token\n")).value();
  for (int step = 0; step < 10; ++step) {  // credentials last one minute
    EXPECT_TRUE(write("f", "x").ok());
    EXPECT_GT(token().value().expires_ms, runtime().clock().wall_ms());
    advance(20s);
  }
  runtime().disk().replace_file("data/token", as_bytes("revoked-token")).value();
  for (int step = 0; step < 3; ++step) advance(20s);
  EXPECT_THAT(write("f", "x").error().message,
              AllOf(HasSubstr("AWS_WEB_IDENTITY_TOKEN_FILE"), Not(HasSubstr("revoked-token"))));
  for (const Request& request : store_->requests)
    EXPECT_TRUE(!request.credentials || request.credentials->access_key != "server-key");
}

TEST_F(Faults, BucketNamesGoIntoTheHostUnlessPathStyleIsSet) {
  Config config = SimulatedStore::config();
  config.path_style = false;
  open_simulated(config);
  (void)read("a b");
  EXPECT_EQ(store_->requests.back().endpoint.url() + store_->requests.back().target,
            "https://bucket.store.invalid/root/a%20b");
}

}  // namespace
}  // namespace strom::objectstore
