#include "kv/scan.h"

#include <random>

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "kv/prefix_reader.h"
#include "kv/scan_testing.h"

namespace strom::kv {
namespace {

using async::Task;

class ScanTest : public ::testing::Test {
 protected:
  std::shared_ptr<Scan> scan(std::vector<size_t> sizes, bool* freed = nullptr) {
    return std::make_shared<Scan>(runtime(), loop(),
                                  std::make_unique<NumberedValues>(std::move(sizes), freed));
  }
  async::Runtime& runtime() { return test_->runtime(); }
  async::EventLoop& loop() { return runtime().loop(0); }

  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("simulated", 1);
};

Task<void> read_all(std::shared_ptr<Scan> scan, Scan::PageSize size, std::vector<ScanPage>& pages) {
  do {
    pages.push_back((co_await scan->next(size)).value());
  } while (pages.back().more);
  co_await scan->end();
}

// A page ends at its limit of rows, or with the row that reaches its limit of bytes; the last says that it is
// the last.
TEST_F(ScanTest, Pages) {
  auto pages = [this](std::vector<size_t> sizes, Scan::PageSize size) {
    const auto count = static_cast<int32_t>(sizes.size());
    std::vector<ScanPage> found;
    test_->run([&] { return read_all(scan(std::move(sizes)), size, found); });
    std::string text;
    int32_t rows = 0;
    for (const ScanPage& page : found) {
      text += NumberedValues::numbers(page.rows) + (page.more ? "+|" : "|");
      rows += page.row_count;
    }
    EXPECT_EQ(rows, count);
    return text;
  };
  EXPECT_EQ(pages({10, 10, 10, 10, 10}, {}), "1 2 3 4 5 |");
  EXPECT_EQ(pages({10, 10, 10, 10, 10}, {.rows = 2}), "1 2 +|3 4 +|5 |");
  EXPECT_EQ(pages({10, 10, 10, 10}, {.rows = 2}), "1 2 +|3 4 |");
  EXPECT_EQ(pages({10, 10, 10, 10, 10}, {.bytes = 1}), "1 +|2 +|3 +|4 +|5 |");
  // The header has 9 bytes, each row 4 for its length and 2 for its schema: the second row ends at 41.
  EXPECT_EQ(pages({10, 10, 10}, {.bytes = 41}), "1 2 +|3 |");
  EXPECT_EQ(pages({10, 10, 10}, {.bytes = 42}), "1 2 3 |");
  EXPECT_EQ(pages({}, {}), "|");
}

// Rows and their lengths may straddle the chunks of a page, and a row may be larger than a chunk.
TEST(ScanPage, HoldsRowsOfAnySize) {
  for (uint32_t seed = 0; seed < 30; ++seed) {
    std::mt19937 random(seed);
    std::vector<size_t> sizes(300);
    for (size_t& size : sizes) size = 1 + random() % (random() % 100 == 0 ? 400'000 : 200);
    NumberedValues cursor(sizes);
    ValueReader values;
    std::vector<size_t> found;
    for (bool more = true; more;) {
      const ScanPage page = read_scan_page(cursor, values, {.bytes = size_t{1} << random() % 22}).value();
      Buffer batch;
      for (const Slice& part : page.rows) append(batch, part.view());
      ASSERT_EQ(batch.size(), page.bytes) << "seed " << seed;
      for (const auto rows = format::parse_value_batch(batch).value(); const format::KvValue& value : rows)
        found.push_back(value.row.size());
      more = page.more;
    }
    ASSERT_EQ(found, sizes) << "seed " << seed;
  }
}

TEST(ReadPrefixes, RefusesMoreThan256MiB) {
  // Every prefix has one row of 1 MiB.
  struct OneRow final : NumberedValues {
    OneRow() : NumberedValues({}) {}
    Result<bool> visit(ByteView, RowVisitor& visitor) override { return !visitor.visit(row); }
    const Buffer row = Buffer(1 << 20);
  } cursor;
  struct Discarding final : PrefixSink {
    void begin_prefix() override {}
    void add(ByteView) override {}
  } sink;
  ValueReader values;
  std::vector<Slice> prefixes(256, Slice::own(Buffer{1, 0}));
  const PrefixTotals totals = read_prefixes(cursor, values, prefixes, sink).value();
  EXPECT_EQ(totals.rows, 256U);
  EXPECT_EQ(totals.bytes, size_t{256} << 20);
  prefixes.push_back(prefixes[0]);
  EXPECT_EQ(read_prefixes(cursor, values, prefixes, sink).code(), ErrorCode::kRecordTooLarge);
}

Task<void> read_slowly(std::shared_ptr<Scan> scan, const NumberedValues& cursor, std::string& seen) {
  bool more = true;
  while (more) {
    const ScanPage page = (co_await scan->next({.rows = 2})).value();
    EXPECT_FALSE(cursor.holds_files()) << "behind " << seen;
    seen += NumberedValues::numbers(page.rows);
    more = page.more;
  }
  co_await scan->end();
}

// While a client takes its time, its scan holds no files that were replaced meanwhile, and loses no row.
TEST_F(ScanTest, HoldsNoFilesBetweenPages) {
  auto cursor = std::make_unique<NumberedValues>(std::vector<size_t>(5, 10));
  const NumberedValues& watched = *cursor;
  auto scan = std::make_shared<Scan>(runtime(), loop(), std::move(cursor));
  std::string seen;
  test_->run([&] { return read_slowly(scan, watched, seen); });
  EXPECT_EQ(seen, "1 2 3 4 5 ");
}

Task<void> end_while_reading(std::shared_ptr<Scan> scan, async::EventLoop& loop,
                             std::vector<std::string>& seen) {
  scan->when_ending([&seen] { seen.emplace_back("told"); });
  auto page = async::start(loop, scan->next({}));
  co_await scan->end();
  EXPECT_TRUE(page.done());
  seen.push_back((co_await page.join()).ok() ? "page" : "error");
  co_await scan->end();
  seen.push_back((co_await scan->next({})).code() == ErrorCode::kNotLeaderOrFollower ? "refused" : "page");
}

// A scan that ends waits for the page that is being read; then its cursor is gone, though the scan is held.
TEST_F(ScanTest, EndsWhileReading) {
  bool freed = false;
  std::vector<std::string> seen;
  auto held = scan({10}, &freed);
  test_->run([&] { return end_while_reading(held, loop(), seen); });
  EXPECT_EQ(seen, (std::vector<std::string>{"told", "page", "refused"}));
  EXPECT_TRUE(freed);
}

Task<void> close(Scans& scans) {
  auto first = *scans.begin(std::make_unique<NumberedValues>(std::vector<size_t>{10}));
  auto second = *scans.begin(std::make_unique<NumberedValues>(std::vector<size_t>{10}));
  EXPECT_EQ(first->mark().applied, model::Offset(77));
  co_await first->end();
  co_await scans.close();
  EXPECT_EQ((co_await second->next({})).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(scans.begin(std::make_unique<NumberedValues>(std::vector<size_t>{})).code(),
            ErrorCode::kNotLeaderOrFollower);
}

// A tablet that closes ends the scans that are open, and none begins.
TEST_F(ScanTest, ClosingEndsAll) {
  Scans scans(runtime(), loop());
  test_->run([&] { return close(scans); });
}

Task<void> read_broken(std::shared_ptr<Scan> scan) {
  EXPECT_EQ((co_await scan->next({})).code(), ErrorCode::kKvStorage);
  co_await scan->end();
}

// An error of the store is no end of the rows.
TEST_F(ScanTest, BrokenStore) {
  test_->run([&] { return read_broken(scan({10, 0, 10})); });
}

}  // namespace
}  // namespace strom::kv
