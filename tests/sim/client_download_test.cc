// The C++ client downloads remote segments from a simulated S3, with tokens that expire during the scan.
#include <gtest/gtest.h>

#include "client/log_scanner.h"
#include "objectstore/token.h"
#include "tests/sim/inspector.h"
#include "tests/sim/object_store.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/writer.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

// A server that leaves remote offsets to clients, and a table of which most rows are only remote.
class DownloadWorld {
 public:
  explicit DownloadWorld(uint64_t seed)
      : world(seed),
        history(world),
        store(world),
        server_(world, {.segment_bytes = "1kb", .object_store = &store, .read_through = false}),
        client_(world.add_machine("client").boot()) {
    set_up_logging();
    server_.start().value();
    Inspector inspector(world, history);
    buckets_ = inspector.create({"sim", "plain"}, static_cast<int32_t>(world.random(1, 6)));
    inspector.close();
    Writer writer(world, history, 0, buckets_);
    writer.start();
    EXPECT_TRUE(world.run_until([&] { return history.batches() > 60 * buckets_.size(); }, 10min));
    writer.finish();
    world.run_for(5s);
    writer.stop();
  }
  ~DownloadWorld() { EXPECT_TRUE(server_.stop().ok()); }

  // Expects every batch once and in order. `pause` passes between polls.
  void scan(async::Duration pause) {
    client::ConnectionOptions options{.servers = {{kServer, 9123}}};
    options.file_systems = [this](async::Runtime&, const std::string&, const fs::AccessToken& token) {
      ++tokens;
      return store.open(
          *client_, objectstore::config_of_token(token, [](const char*) { return std::string(); }).value());
    };
    const auto connection = run(client::Connection::open(*client_, loop(), options, deadline())).value();
    const client::ScanOptions small{.request_bytes = 2000,
                                    .bucket_bytes = static_cast<int32_t>(world.random(1, 300))};
    const auto scanner =
        run(client::LogScanner::open(*connection, {"sim", "plain"}, small, deadline())).value();
    std::map<model::TableBucket, model::Offset> next;
    while (history.ok() && !scanner->finished()) {
      const auto batches = run(scanner->poll(deadline()));
      if (!batches.ok()) history.violated("the scan failed: {}", batches.error().message);
      if (!batches.ok()) break;
      for (const client::LogRows& rows : *batches)
        next[rows.bucket()] = history.read(rows.bucket(), next[rows.bucket()], rows.batch().view());
      if (tokens < 2) world.run_for(pause);
    }
    for (const model::TableBucket& bucket : buckets_) EXPECT_EQ(next[bucket], history.known_end(bucket));
    run(scanner->close());
    run(connection->close());
  }

  async::SimWorld world;
  History history;
  SimObjectStore store;
  size_t tokens = 0;

 private:
  async::EventLoop& loop() { return client_->loop(0); }
  async::Deadline deadline() { return async::Deadline::after(loop(), 5min); }
  template <class T>
  T run(async::Task<T> task) {
    return sim::run(world, loop(), std::move(task));
  }

  SimServer server_;
  std::unique_ptr<async::SimRuntime> client_;
  std::vector<model::TableBucket> buckets_;
};

TEST(ClientDownload, ReadsEveryBatchOnceAndRenewsItsToken) {
  for (const uint64_t seed : seeds(2, 50)) {
    DownloadWorld downloads(seed);
    downloads.scan(61s);  // a token lasts a minute
    ASSERT_EQ(downloads.history.violation(), "") << run_again(seed);
    EXPECT_GT(downloads.tokens, 1u) << run_again(seed);
  }
}

TEST(ClientDownload, SurvivesSlowAndFailedRequests) {
  for (const uint64_t seed : seeds(2, 50)) {
    DownloadWorld downloads(seed);
    downloads.store.begin_errors();
    downloads.scan(0s);
    downloads.store.end_errors();
    ASSERT_EQ(downloads.history.violation(), "") << run_again(seed);
    EXPECT_GT(downloads.store.faults(), 0u) << run_again(seed);
  }
}

}  // namespace
}  // namespace strom::sim
