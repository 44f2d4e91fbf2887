// The tables of the demo's shop: their columns, and the conversion between rows and structs. Customers and
// the product range depend only on their IDs, so every run agrees on them. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "format/row/value.h"
#include "model/schema.h"

namespace strom::app::demo {

// A table refers only to the tables before it, so writing them in this order keeps foreign keys valid.
enum Table : size_t { kCustomers, kProducts, kOrders, kPageViews };
inline constexpr std::array kTables{kCustomers, kProducts, kOrders, kPageViews};
template <class T>
using PerTable = std::array<T, kTables.size()>;
inline constexpr PerTable<std::string_view> kTableNames{"customers", "products", "orders", "page_views"};

model::Schema schema_of(Table table);

// IDs start at 1.
inline constexpr int32_t kCustomerCount = 2000;
inline constexpr int32_t kProductCount = 120;

enum class OrderStatus : uint8_t { kPlaced, kPaid, kShipped, kDelivered, kReturned };

struct Order {
  int64_t id = 0;
  int32_t customer = 0;
  int32_t product = 0;
  int32_t quantity = 0;
  int64_t total_cents = 0;
  OrderStatus status = OrderStatus::kPlaced;
  int64_t placed_ms = 0;
  int64_t updated_ms = 0;
};

struct PageView {
  int64_t time_ms = 0;
  int32_t customer = 0;
  int32_t product = 0;
  std::string_view device;
  std::string_view referrer;
};

int64_t list_price_cents(int32_t product);

format::RowValue customer_row(int32_t customer);
format::RowValue product_row(int32_t product, int64_t price_cents);
format::RowValue order_row(const Order& order);
format::RowValue page_view_row(const PageView& view);

// These take rows that start with the columns of schema_of().
int64_t price_cents_of(const format::RowValue& product);
// Returns nothing for a status that the demo does not use.
std::optional<Order> parse_order(const format::RowValue& row);

}  // namespace strom::app::demo
