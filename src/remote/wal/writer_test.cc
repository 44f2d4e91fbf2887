// The writer on a distant store: how many objects are in flight, in which order they commit, and how many
// requests it takes to read them back.
#include "remote/wal/writer.h"

#include <random>

#include <gtest/gtest.h>

#include "fs/distant_files_testing.h"
#include "log/log_testing.h"
#include "remote/wal/replay.h"

namespace strom::remote::wal {
namespace {

using namespace std::chrono_literals;

// One bucket, of which each object takes one batch with one record.
class DistantWriter final : public Source {
 public:
  explicit DistantWriter(uint64_t seed, size_t payload = 10) : site(seed), payload_(payload) {
    site.run(stream.create()).value();
  }
  DistantWriter(const DistantWriter&) = delete;
  DistantWriter& operator=(const DistantWriter&) = delete;
  ~DistantWriter() override { site.run(fs::finished(writer_->stop())); }

  void begin(int64_t objects) {
    appended_ = objects;
    site.run(open());
  }
  bool await_commits() {
    return site.world.run_until([this] { return committed == appended_; }, 10min);
  }
  void write(int64_t objects) {
    begin(objects);
    ASSERT_TRUE(await_commits());
    site.world.run_for(1s);
    files.requests.clear();
  }

  size_t waiting_bytes() const override { return static_cast<size_t>(appended_ - sent) * payload_; }
  async::Task<std::vector<Chunk>> collect(std::string) override {
    const Slice batch = log::testing::batch({.payload = payload_, .base_offset = sent++});
    const Entry entry{term,
                      model::Offset(0),
                      model::Offset(sent - 1),
                      model::Offset(sent),
                      static_cast<uint32_t>(batch.size()),
                      checked_batches_crc(batch.view())};
    co_return std::vector<Chunk>{{entry, batch}};
  }
  async::Task<void> commit(std::vector<Entry> entries, Seal) override {
    for (const Entry& entry : entries) {
      EXPECT_EQ(entry.base.value, committed++);
      EXPECT_TRUE(site.runtime->disk().exists(stream.object_path(static_cast<uint64_t>(entry.base.value))));
    }
    if (round_end == 0 && committed >= round_objects) {
      writer_->backlog().close();
      round_end = static_cast<uint64_t>(committed);
    }
    co_return;
  }
  async::Task<Backlog::Ends> rewind(Backlog::Ends) override { co_return Backlog::Ends(); }

  // Recovers the term, and returns its end.
  Result<int64_t> replay(int64_t from = 0) {
    const auto sink = [&from](const Slice& batches) {
      for (const auto& header : log::testing::headers_of(batches))
        EXPECT_EQ(header.base_offset.value, from++);
      return async::ready(Status());
    };
    const std::vector<Status> outcomes =
        site.run(replay_stream(stream, 0, {{term, model::Offset(from), std::nullopt, sink}}));
    STROM_TRY(outcomes.at(0));
    return from;
  }
  Buffer read(const std::string& path) { return *site.run(files.direct->read(site.loop(), path)).value(); }
  void replace(const std::string& path, Buffer bytes) {
    site.run(files.direct->write(site.loop(), path, std::move(bytes))).value();
  }

  log::testing::SimSite site;
  fs::DistantFiles files{*site.runtime};
  const Stream stream{{files, site.loop()}, "0-0000000000000001"};
  const Term term{log::testing::bucket(0), model::LeaderEpoch(2)};
  int64_t sent = 0;
  int64_t committed = 0;
  int64_t round_objects = INT64_MAX;  // The first round is closed once it has at least this many.
  uint64_t round_end = 0;

 private:
  async::Task<bool> open() {
    writer_.emplace(*site.runtime, site.loop(), files, *this, Writer::Config{stream.name(), 1ms});
    co_return true;
  }

  const size_t payload_;
  int64_t appended_ = 0;
  std::optional<Writer> writer_;
};

TEST(WalWriter, LargeObjectsAreBoundedByBytes) {
  DistantWriter wal(1, kObjectBytes - 1000);
  wal.files.delay = [](const std::string&) { return 1s; };
  wal.write(10);
  EXPECT_EQ(wal.files.most_in_flight, 8u);
  EXPECT_LE(wal.files.most_bytes_in_flight, kMaxBytesInFlight);
}

// The bound on `stored_before` is that of the release with four PUTs, so either release recovers the other's.
TEST(WalWriter, CommitsInOrderAndVouchesForAllButTheLastObjects) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    SCOPED_TRACE(seed);
    DistantWriter wal(seed);
    async::SimWorld& world = wal.site.world;
    wal.files.delay = [&world](const std::string&) {
      return std::chrono::milliseconds(world.random(50, 200));
    };
    wal.files.fails = [&world](const std::string&) { return world.chance(0.05); };
    wal.write(60);
    EXPECT_GE(wal.files.most_in_flight, 12u);
    for (uint64_t number = 0; number < 60; ++number) {
      const Buffer bytes = wal.read(wal.stream.object_path(number));
      const uint64_t vouched = parse_index({wal.stream.name(), number}, bytes, bytes.size())->stored_before;
      EXPECT_LT(number - vouched, 16u);
    }
  }
}

TEST(WalWriter, SealWithManyObjectsInFlightLosesNoCommittedBatch) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    DistantWriter wal(seed);
    async::SimWorld& world = wal.site.world;
    wal.files.delay = [&world](const std::string&) {
      return std::chrono::milliseconds(world.random(1, 200));
    };
    wal.begin(100);
    world.run_for(std::chrono::milliseconds(world.random(20, 600)));
    const int64_t recovered = wal.replay().value();
    world.run_for(10s);
    EXPECT_LE(wal.committed, recovered);
    EXPECT_LT(wal.committed, wal.sent);
  }
}

TEST(WalWriter, FailingStoreGetsFewRequests) {
  DistantWriter wal(1);
  wal.files.delay = [](const std::string&) { return 0s; };
  wal.files.fails = [](const std::string&) { return true; };
  wal.begin(30);
  wal.site.world.run_for(5s);
  EXPECT_LT(wal.sent, 8);
  wal.files.fails = [](const std::string&) { return false; };
  EXPECT_TRUE(wal.await_commits());
}

TEST(WalPacks, ReplayReadsOnePackInsteadOfItsObjects) {
  DistantWriter wal(1);
  wal.write(3 * kPackObjects + 5);
  EXPECT_EQ(wal.replay().value(), 3 * 64 + 5);
  EXPECT_EQ(wal.files.requests.size(), 3u + 5u);
}

TEST(WalPacks, MissingCorruptAndFailingPacksCostOnlyRequests) {
  DistantWriter wal(1);
  wal.write(4 * kPackObjects);
  wal.site.run(wal.files.direct->remove(wal.site.loop(), wal.stream.pack_path(0))).value();
  Buffer pack = wal.read(wal.stream.pack_path(64));
  wal.replace(wal.stream.pack_path(128), pack);
  pack.back() ^= 1;
  wal.replace(wal.stream.pack_path(64), pack);
  wal.files.fails = [](const std::string& path) { return path.ends_with("pack-000000000192"); };
  EXPECT_EQ(wal.replay().value(), 256);
  EXPECT_EQ(wal.files.requests.size(), 3u + 256u);
}

TEST(WalPacks, MissingAndTruncatedObjectsAreStillDamage) {
  for (const bool is_removed : {true, false}) {
    DistantWriter wal(1);
    wal.write(kPackObjects);
    wal.replace(wal.stream.object_path(7), Buffer(10));
    if (is_removed)
      wal.site.run(wal.files.direct->remove(wal.site.loop(), wal.stream.object_path(7))).value();
    EXPECT_EQ(wal.replay().code(), ErrorCode::kCorruptRecord);
  }
}

TEST(WalPacks, TrimDeletesEachPackWithATrimmedObject) {
  DistantWriter wal(1);
  wal.write(3 * kPackObjects);
  wal.site.run(wal.stream.trim(fs::ReleasePermit::from_coordinator(), 65)).value();
  const StreamListing listing = wal.site.run(wal.stream.list()).value();
  EXPECT_EQ(listing.packs.size(), 1u);
  EXPECT_TRUE(listing.packs.contains(128));
  EXPECT_EQ(wal.replay(65).value(), 192);
}

TEST(WalPacks, ObjectsOfClosedRoundsAreLeftOut) {
  DistantWriter wal(1);
  wal.round_objects = 20;
  wal.write(kPackObjects);
  const Slice pack = Slice::own(wal.read(wal.stream.pack_path(0)));
  const PackedObjects objects = parse_pack({wal.stream.name(), 0}, pack).value();
  ASSERT_EQ(objects.size(), kPackObjects - wal.round_end);
  EXPECT_GE(objects.begin()->first, 20u);
  EXPECT_EQ(wal.replay().value(), 64);
}

TEST(WalChecksums, JoinedOnesEqualThoseOfTheBytes) {
  std::mt19937 random(1);
  for (int round = 0; round < 50; ++round) {
    std::vector<Chunk> chunks(random() % 4);
    for (Chunk& chunk : chunks) {
      std::vector<Buffer> batches(1 + random() % 4);
      for (Buffer& batch : batches)
        batch = log::testing::make_batch({.payload = random() % 9000, .timestamp = round});
      chunk.batches = log::testing::concatenated(batches);
      chunk.entry.bytes = static_cast<uint32_t>(chunk.batches.size());
      chunk.entry.crc = checked_batches_crc(chunk.batches.view());
      ASSERT_EQ(chunk.entry.crc, crc32c(chunk.batches.view()));
    }
    const Buffer object = encode_object({"0-0000000000000001", 1}, 0, chunks);
    ASSERT_EQ(object_crc(object, chunks), crc32c(object));
  }
}

}  // namespace
}  // namespace strom::remote::wal
