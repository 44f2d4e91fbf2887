// Ids from the metadata store's counters: nobody gets one twice, also after a restart (D-54).
#include "server/core/id_ranges.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "server/apis_testing.h"

namespace strom::server {
namespace {

using async::Task;

class IdRanges : public ApisTest {
 protected:
  kv::IdRange reserve(int64_t count, int32_t column = 3) {
    ColumnIds ids;
    ids.connect(server_->services());
    std::optional<Result<kv::IdRange>> range;
    run([&]() { return keep(ids.reserve_ids({"db", "t"}, column, count), range); });
    return range->value();
  }
  static Task<void> keep(Task<Result<kv::IdRange>> task, std::optional<Result<kv::IdRange>>& into) {
    into = co_await std::move(task);
  }
};

// They begin at 1 and go on where the last range ended; each column has its own.
TEST_F(IdRanges, AreGivenOnce) {
  send<rpc::ApiKey::kCreateTable>(table("t"));  // startup removes the counters of a table that does not exist
  EXPECT_EQ(reserve(10), (kv::IdRange{3, 1, 11}));
  EXPECT_EQ(reserve(5), (kv::IdRange{3, 11, 16}));
  EXPECT_EQ(reserve(5, 4), (kv::IdRange{4, 1, 6}));
  restart();
  EXPECT_EQ(reserve(1), (kv::IdRange{3, 16, 17}));
}

}  // namespace
}  // namespace strom::server
