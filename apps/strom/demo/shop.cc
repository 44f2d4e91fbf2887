#include "strom/demo/shop.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace strom::app::demo {
namespace {

// A user's order with a higher ID is left alone, so that the next ID cannot overflow.
constexpr int64_t kMaxOrderId = int64_t{1} << 62;

// Repeated entries make a value more common.
constexpr std::array<std::string_view, 7> kDevices{"phone",   "phone",   "phone", "phone",
                                                   "desktop", "desktop", "tablet"};
constexpr std::array<std::string_view, 10> kReferrers{"search", "search", "search", "search", "direct",
                                                      "direct", "direct", "social", "social", "email"};

}  // namespace

int64_t Shop::between(int64_t low, int64_t high) {
  return low + static_cast<int64_t>(random_() % static_cast<uint64_t>(high - low + 1));
}

// Low IDs are the popular ones, the more so the higher the exponent is.
int32_t Shop::skewed_id(int32_t count, double exponent) {
  const double uniform = std::ldexp(static_cast<double>(random_() >> 11), -53);
  return 1 + std::min(count - 1, static_cast<int32_t>(count * std::pow(uniform, exponent)));
}

void Shop::restore(Table table, const format::RowValue& row, int64_t now_ms) {
  if (table == kOrders) {
    const int64_t id = row.fields[0].get<int64_t>();
    if (id > kMaxOrderId) return;
    last_order_id_ = std::max(last_order_id_, id);
    if (const std::optional<Order> order = parse_order(row)) track(*order, now_ms);
    return;
  }
  STROM_CHECK(table != kPageViews, "page views are restored by their count");
  const int32_t id = row.fields[0].get<int32_t>();
  if (table == kProducts) prices_[id] = price_cents_of(row);
  if (table == kCustomers && id >= 1 && id <= kCustomerCount) stored_customers_.set(static_cast<size_t>(id));
}

std::vector<Change> Shop::complete_catalog() {
  std::vector<Change> changes;
  for (int32_t id = 1; id <= kCustomerCount; ++id) {
    if (!stored_customers_[static_cast<size_t>(id)]) changes.push_back({kCustomers, customer_row(id)});
  }
  stored_customers_.set();
  for (int32_t id = 1; id <= kProductCount; ++id) {
    const auto [entry, added] = prices_.try_emplace(id, list_price_cents(id));
    if (added) changes.push_back({kProducts, product_row(id, entry->second)});
  }
  return changes;
}

void Shop::track(const Order& order, int64_t now_ms) {
  if (order.status >= OrderStatus::kDelivered) {
    completed_.emplace(order.id, order);
    return;
  }
  // Each stage takes three times as long as the one before, so an order completes in about a minute.
  constexpr std::array<int64_t, 3> kShortestStageMs{2000, 6000, 18'000};
  const int64_t shortest = kShortestStageMs[static_cast<size_t>(order.status)];
  const int64_t due_ms = std::min(order.updated_ms, now_ms) + between(shortest, 4 * shortest);
  open_.emplace(std::pair(due_ms, order.id), order);
}

Change Shop::next(int64_t now_ms) {
  if (!open_.empty() && open_.begin()->first.first <= now_ms) return advance_order(now_ms);
  const bool full = open_.size() + completed_.size() >= limits_.orders;
  // The newest order is never deleted, because the next run derives its first order ID from it.
  if (full && !completed_.empty() && completed_.begin()->first != last_order_id_) return purge_order();
  if (chance(2)) return change_price();
  if (page_views_ended()) return full ? change_price() : place_order(now_ms);
  return !full && last_view_ && chance(60) ? place_order(now_ms) : view_page(now_ms);
}

Change Shop::advance_order(int64_t now_ms) {
  Order order = open_.extract(open_.begin()).mapped();
  if (order.status == OrderStatus::kPlaced) {
    if (order.id != last_order_id_ && chance(80)) return {kOrders, order_row(order), true};
    order.status = OrderStatus::kPaid;
  } else if (order.status == OrderStatus::kPaid) {
    order.status = OrderStatus::kShipped;
  } else {
    order.status = chance(50) ? OrderStatus::kReturned : OrderStatus::kDelivered;
  }
  order.updated_ms = std::max(order.updated_ms, now_ms);  // the clock may have been set back
  track(order, now_ms);
  return {kOrders, order_row(order)};
}

Change Shop::place_order(int64_t now_ms) {
  Order order{.id = ++last_order_id_, .placed_ms = now_ms, .updated_ms = now_ms};
  order.customer = last_view_ ? last_view_->customer : skewed_id(kCustomerCount, 1.5);
  order.product = last_view_ ? last_view_->product : skewed_id(kProductCount, 2);
  order.quantity = skewed_id(4, 5);
  order.total_cents = order.quantity * prices_.at(order.product);
  last_view_.reset();
  track(order, now_ms);
  return {kOrders, order_row(order)};
}

Change Shop::purge_order() {
  return {kOrders, order_row(completed_.extract(completed_.begin()).mapped()), true};
}

Change Shop::change_price() {
  const auto product = static_cast<int32_t>(between(1, kProductCount));
  // The price stays within 20% of the list price, and ends in .99.
  const int64_t price = list_price_cents(product) * between(80, 120) / 10'000 * 100 + 99;
  prices_[product] = price;
  return {kProducts, product_row(product, price)};
}

Change Shop::view_page(int64_t now_ms) {
  // Some visitors go on to another product, on the same device.
  if (!last_view_ || !chance(300)) {
    last_view_ = PageView{.customer = skewed_id(kCustomerCount, 1.5),
                          .device = kDevices[random_() % kDevices.size()],
                          .referrer = kReferrers[random_() % kReferrers.size()]};
  }
  last_view_->time_ms = now_ms;
  last_view_->product = skewed_id(kProductCount, 2);
  ++page_views_;
  return {kPageViews, page_view_row(*last_view_)};
}

std::vector<int64_t> history_times(size_t count, int64_t now_ms) {
  constexpr int64_t kDayMs = 86'400'000;
  constexpr int64_t kRecentMs = 200'000;
  constexpr double kTurn = 2 * std::numbers::pi;
  const size_t recent = count / 4;
  const size_t earlier = count - recent;
  std::vector<int64_t> times;
  times.reserve(count);
  for (size_t i = 0; i < earlier; ++i) {
    // The sine stretches the middle of the day, which makes it the quiet time.
    const double share = static_cast<double>(i) / static_cast<double>(earlier);
    const double elapsed = share - 0.6 * std::sin(kTurn * share) / kTurn;
    times.push_back(now_ms - kDayMs + static_cast<int64_t>(elapsed * (kDayMs - kRecentMs)));
  }
  for (size_t i = 0; i < recent; ++i)
    times.push_back(now_ms - kRecentMs + kRecentMs * static_cast<int64_t>(i) / static_cast<int64_t>(recent));
  return times;
}

}  // namespace strom::app::demo
