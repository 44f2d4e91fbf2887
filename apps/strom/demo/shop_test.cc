// Applies the generator's changes to a model of the tables, which checks each of them, for many seeds.
#include "strom/demo/shop.h"

#include <algorithm>
#include <limits>
#include <set>

#include <gtest/gtest.h>

namespace strom::app::demo {
namespace {

constexpr int64_t kNowMs = 1'700'000'000'000;

struct StoredShop {
  std::map<int32_t, format::RowValue> customers;
  std::map<int32_t, format::RowValue> products;
  std::map<int64_t, format::RowValue> orders;
  std::map<int32_t, int64_t> views;  // by product ID
  int64_t page_views = 0;
  int64_t last_order_id = 0;
  int64_t cancelled = 0;
  int64_t purged = 0;

  void expect_references(const format::RowValue& row) const {
    EXPECT_TRUE(customers.contains(row.fields[1].get<int32_t>())) << row;
    EXPECT_TRUE(products.contains(row.fields[2].get<int32_t>())) << row;
  }

  void apply_order(const Change& change) {
    expect_references(change.row);
    const Order order = parse_order(change.row).value();
    if (!orders.contains(order.id)) {
      EXPECT_FALSE(change.is_delete);
      EXPECT_EQ(order.id, ++last_order_id);
      EXPECT_EQ(order.status, OrderStatus::kPlaced);
      EXPECT_EQ(order.total_cents, order.quantity * price_cents_of(products.at(order.product)));
      EXPECT_GT(order.total_cents, 0);
      orders[order.id] = change.row;
      return;
    }
    Order before = parse_order(orders.at(order.id)).value();
    if (change.is_delete) {
      EXPECT_TRUE(before.status == OrderStatus::kPlaced || before.status >= OrderStatus::kDelivered);
      ++(before.status == OrderStatus::kPlaced ? cancelled : purged);
      orders.erase(order.id);
      return;
    }
    const int stage = static_cast<int>(std::min(order.status, OrderStatus::kDelivered));
    EXPECT_EQ(stage, static_cast<int>(before.status) + 1);
    EXPECT_GE(order.updated_ms, before.updated_ms);
    before.status = order.status;
    before.updated_ms = order.updated_ms;
    EXPECT_EQ(order_row(before), change.row);
    orders[order.id] = change.row;
  }

  void apply(const Change& change) {
    if (change.table == kOrders) return apply_order(change);
    EXPECT_FALSE(change.is_delete);
    if (change.table == kPageViews) {
      expect_references(change.row);
      ++views[change.row.fields[2].get<int32_t>()];
      ++page_views;
    } else {
      (change.table == kCustomers ? customers : products)[change.row.fields[0].get<int32_t>()] = change.row;
    }
  }

  // Starts a run on the stored rows.
  Shop start(uint64_t seed, ShopLimits limits, int64_t now_ms) {
    Shop shop(seed, limits);
    for (const auto& [id, row] : customers) shop.restore(kCustomers, row, now_ms);
    for (const auto& [id, row] : products) shop.restore(kProducts, row, now_ms);
    for (const auto& [id, row] : orders) shop.restore(kOrders, row, now_ms);
    shop.restore_page_views(page_views);
    const size_t missing = kCustomerCount + kProductCount - customers.size() - products.size();
    const std::vector<Change> catalog = shop.complete_catalog();
    EXPECT_EQ(catalog.size(), missing);
    for (const Change& change : catalog) apply(change);
    return shop;
  }
};

TEST(DemoShop, StaysConsistentAndBoundedAcrossRestartsAndClockJumps) {
  for (uint64_t seed = 0; seed < 4 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937_64 random(seed);
    const ShopLimits limits{.orders = 10 + random() % 40, .page_views = 3000};
    StoredShop stored;
    int64_t now_ms = kNowMs;
    for (int run = 0; run < 10; ++run) {
      now_ms += static_cast<int64_t>(random() % 200'000) - 100'000;
      stored.products.erase(static_cast<int32_t>(random() % kProductCount));
      Shop shop = stored.start(random(), limits, now_ms);
      const uint64_t longest_gap_ms = 1 + random() % 2000;
      for (int step = 0; step < 800 && !HasFailure(); ++step) {
        now_ms += static_cast<int64_t>(random() % longest_gap_ms);
        stored.apply(shop.next(now_ms));
        EXPECT_LE(stored.orders.size(), limits.orders);
        EXPECT_TRUE(stored.last_order_id == 0 || stored.orders.contains(stored.last_order_id));
      }
    }
    EXPECT_EQ(stored.page_views, limits.page_views);
    EXPECT_GT(stored.cancelled, 0);
    EXPECT_GT(stored.purged, 0);
  }
}

TEST(DemoShop, HistoryHasEveryStatusAndSkewedPopularity) {
  StoredShop stored;
  Shop shop = stored.start(1, {}, kNowMs);
  for (const int64_t time_ms : history_times(10'000, kNowMs)) stored.apply(shop.next(time_ms));
  std::set<OrderStatus> statuses;
  for (const auto& [id, row] : stored.orders) statuses.insert(parse_order(row).value().status);
  EXPECT_EQ(statuses.size(), 5U);
  EXPECT_GT(stored.views[1], 5 * stored.views[kProductCount]);
}

TEST(DemoShop, HistoryTimesAscendWithinThePastDay) {
  for (const size_t count : {0, 1, 3, 4, 1001, 40'000}) {
    const std::vector<int64_t> times = history_times(count, kNowMs);
    ASSERT_EQ(times.size(), count);
    EXPECT_TRUE(std::ranges::is_sorted(times));
    EXPECT_TRUE(times.empty() || (times.front() >= kNowMs - 86'400'000 && times.back() < kNowMs));
  }
}

TEST(DemoShop, SeedDeterminesTheRows) {
  const auto rows = [](uint64_t seed) {
    Shop shop(seed);
    shop.complete_catalog();
    std::vector<format::RowValue> result;
    for (const int64_t time_ms : history_times(500, kNowMs)) result.push_back(shop.next(time_ms).row);
    return result;
  };
  EXPECT_EQ(rows(1), rows(1));
  EXPECT_NE(rows(1), rows(2));
}

TEST(DemoShop, HandlesAndProductNamesAreUnique) {
  std::set<std::string> names;
  for (const Change& change : Shop(1).complete_catalog())
    names.insert(change.row.fields[1].get<std::string>());
  EXPECT_EQ(std::ssize(names), kCustomerCount + kProductCount);
}

TEST(DemoShop, LeavesOrdersWithAnUnknownStatusOrAHugeIdAlone) {
  Shop shop(1, {.orders = 5});
  format::RowValue on_hold = order_row({.id = 7});
  on_hold.fields[5] = "on hold";
  shop.restore(kOrders, on_hold, kNowMs);
  shop.restore(kOrders, order_row({.id = std::numeric_limits<int64_t>::max()}), kNowMs);
  shop.complete_catalog();
  std::set<int64_t> ids;
  for (const int64_t time_ms : history_times(1000, kNowMs)) {
    const Change change = shop.next(time_ms);
    if (change.table == kOrders) ids.insert(change.row.fields[0].get<int64_t>());
  }
  ASSERT_FALSE(ids.empty());
  EXPECT_EQ(*ids.begin(), 8);
  EXPECT_EQ(*ids.rbegin(), 7 + std::ssize(ids));
}

}  // namespace
}  // namespace strom::app::demo
