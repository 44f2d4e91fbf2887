// Shop: generates the demo's rows. Customers view products and order some of them. An order is paid, shipped,
// and then delivered or returned; a few are cancelled before payment, which deletes them. The same seed,
// stored rows and times give the same changes. Does no I/O and reads no clock; one thread.
#pragma once

#include <bitset>
#include <map>
#include <random>
#include <vector>

#include "strom/demo/rows.h"

namespace strom::app::demo {

struct Change {
  Table table = kPageViews;
  format::RowValue row;
  bool is_delete = false;
};

// These bound the size of the tables.
struct ShopLimits {
  size_t orders = 20'000;           // at the limit, the oldest completed orders are deleted
  int64_t page_views = 20'000'000;  // the lake never deletes a log table's rows, so page views end here
};

class Shop {
 public:
  explicit Shop(uint64_t seed, ShopLimits limits = {}) : limits_(limits), random_(seed) {}

  // Continues from a stored row of a primary-key table. To be called for all of them before any generation.
  void restore(Table table, const format::RowValue& row, int64_t now_ms);
  void restore_page_views(int64_t count) { page_views_ = count; }

  // Returns the customers and products that are not stored. They must be written before all other changes.
  std::vector<Change> complete_catalog();
  // Returns one change. `now_ms` is its time, in milliseconds since the epoch.
  Change next(int64_t now_ms);

  bool has_activity() const { return last_order_id_ > 0 || page_views_ > 0; }
  bool page_views_ended() const { return page_views_ >= limits_.page_views; }

 private:
  int64_t between(int64_t low, int64_t high);
  bool chance(int per_mille) { return between(1, 1000) <= per_mille; }
  int32_t skewed_id(int32_t count, double exponent);

  void track(const Order& order, int64_t now_ms);
  Change advance_order(int64_t now_ms);
  Change place_order(int64_t now_ms);
  Change purge_order();
  Change change_price();
  Change view_page(int64_t now_ms);

  const ShopLimits limits_;
  std::mt19937_64 random_;
  std::bitset<kCustomerCount + 1> stored_customers_;
  std::map<int32_t, int64_t> prices_;                  // in cents, by product ID
  std::map<std::pair<int64_t, int64_t>, Order> open_;  // by the time of the next change, and ID
  std::map<int64_t, Order> completed_;                 // by ID
  int64_t last_order_id_ = 0;
  int64_t page_views_ = 0;
  std::optional<PageView> last_view_;  // unset once it has led to an order
};

// Returns `count` ascending times within the day before `now_ms`. They follow a daily cycle, and a quarter of
// them fall into the last few minutes, so that orders of every status exist at `now_ms`.
std::vector<int64_t> history_times(size_t count, int64_t now_ms);

}  // namespace strom::app::demo
