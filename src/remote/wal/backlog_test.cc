#include "remote/wal/backlog.h"

#include <random>

#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::remote::wal {
namespace {

// A round that lacked an end would let its objects be deleted too early.
TEST(WalBacklog, RoundsStayFewAndHaveTheEndsOfExactlyTheirObjects) {
  for (uint32_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    Backlog backlog;
    std::vector<Entry> objects;
    size_t released = 0;
    for (int64_t step = 0; step < 200; ++step) {
      objects.push_back(
          {.term = {log::testing::bucket(static_cast<int32_t>(random() % 4)), model::LeaderEpoch(0)},
           .end = model::Offset(step + 1)});
      backlog.add({&objects.back(), 1}, 10, async::Instant{step});
      if (random() % 3 == 0) backlog.close();
      ASSERT_LE(backlog.closed().size(), 4u);
      ASSERT_EQ(backlog.bytes(), 10 * (objects.size() - released));
      if (backlog.closed().empty() || random() % 6 != 0) continue;
      const Backlog::Round& round = backlog.closed().front();
      ASSERT_EQ(round.began.ns, static_cast<int64_t>(released));
      Backlog::Ends ends;
      for (; released < round.end; ++released) ends[objects.at(released).term] = objects[released].end;
      ASSERT_TRUE(round.ends == ends);
      backlog.release();
    }
  }
}

}  // namespace
}  // namespace strom::remote::wal
