#include "strom/demo/rows.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

namespace strom::app::demo {
namespace {

constexpr int kPriceDigits = 8;
constexpr int kTotalDigits = 10;

constexpr std::array<std::string_view, 5> kStatusNames{"placed", "paid", "shipped", "delivered", "returned"};

struct Article {
  std::string_view name;
  std::string_view category;
  int64_t price;
};

// The product range is every article in every colour.
constexpr std::array<Article, 20> kArticles{{
    {"headphones", "electronics", 89}, {"backpack", "outdoor", 65},     {"mug", "kitchen", 12},
    {"desk lamp", "home", 39},         {"hoodie", "clothing", 49},      {"keyboard", "electronics", 75},
    {"water bottle", "outdoor", 19},   {"kettle", "kitchen", 45},       {"blanket", "home", 55},
    {"rain jacket", "clothing", 110},  {"speaker", "electronics", 59},  {"tent", "outdoor", 189},
    {"frying pan", "kitchen", 35},     {"cushion", "home", 22},         {"socks", "clothing", 9},
    {"charger", "electronics", 25},    {"sleeping bag", "outdoor", 95}, {"coffee grinder", "kitchen", 69},
    {"wall clock", "home", 29},        {"scarf", "clothing", 24},
}};
constexpr std::array<std::string_view, 6> kColours{"black", "blue", "white", "green", "red", "yellow"};
static_assert(kArticles.size() * kColours.size() == kProductCount);

// Repeated entries make a country more common.
constexpr std::array<std::string_view, 20> kCountries{"US", "US", "US", "US", "US", "US", "DE",
                                                      "DE", "DE", "GB", "GB", "IN", "IN", "FR",
                                                      "FR", "JP", "BR", "CA", "AU", "SE"};

size_t product_index(int32_t product) {
  STROM_CHECK(product >= 1 && product <= kProductCount, "invalid product ID {}", product);
  return static_cast<size_t>(product - 1);
}

const Article& article_of(int32_t product) { return kArticles[product_index(product) % kArticles.size()]; }

int64_t cents_of(const format::Value& value) {
  return static_cast<int64_t>(value.get<format::Decimal>().unscaled);
}

}  // namespace

model::Schema schema_of(Table table) {
  using model::DataType;
  model::SchemaBuilder builder;
  const auto add = [&builder](const char* name, const DataType& type) {
    builder.column(name, type.not_null());
  };
  switch (table) {
    case kCustomers:
      add("customer_id", DataType::integer());
      add("handle", DataType::string());
      add("country", DataType::string());
      add("plan", DataType::string());
      builder.primary_key({"customer_id"});
      break;
    case kProducts:
      add("product_id", DataType::integer());
      add("name", DataType::string());
      add("category", DataType::string());
      add("price", DataType::decimal(kPriceDigits, 2));
      builder.primary_key({"product_id"});
      break;
    case kOrders:
      add("order_id", DataType::big_int());
      add("customer_id", DataType::integer());
      add("product_id", DataType::integer());
      add("quantity", DataType::integer());
      add("total", DataType::decimal(kTotalDigits, 2));
      add("status", DataType::string());
      add("placed_at", DataType::timestamp_ltz(3));
      add("updated_at", DataType::timestamp_ltz(3));
      builder.primary_key({"order_id"});
      break;
    case kPageViews:
      add("viewed_at", DataType::timestamp_ltz(3));
      add("customer_id", DataType::integer());
      add("product_id", DataType::integer());
      add("device", DataType::string());
      add("referrer", DataType::string());
      break;
  }
  return builder.build().value();
}

int64_t list_price_cents(int32_t product) { return article_of(product).price * 100 - 1; }

format::RowValue customer_row(int32_t customer) {
  const uint64_t hash = (static_cast<uint64_t>(customer) * 0x9e3779b97f4a7c15U) >> 32;
  // An odd factor permutes the 24-bit numbers, so handles are unique.
  std::string handle = fmt::format("user-{:06x}", (static_cast<uint32_t>(customer) * 0x9e3779U) & 0xffffffU);
  std::string country(kCountries[hash % kCountries.size()]);
  return {{customer, std::move(handle), std::move(country),
           hash / kCountries.size() % 5 == 0 ? "premium" : "free"}};
}

format::RowValue product_row(int32_t product, int64_t price_cents) {
  const Article& article = article_of(product);
  const size_t index = product_index(product);
  const size_t colour = (index / kArticles.size() + index % kArticles.size()) % kColours.size();
  return {{product, fmt::format("{} {}", kColours[colour], article.name), std::string(article.category),
           format::Decimal{price_cents, kPriceDigits, 2}}};
}

format::RowValue order_row(const Order& order) {
  return {{order.id, order.customer, order.product, order.quantity,
           format::Decimal{order.total_cents, kTotalDigits, 2},
           std::string(kStatusNames[static_cast<size_t>(order.status)]), format::Timestamp{order.placed_ms},
           format::Timestamp{order.updated_ms}}};
}

format::RowValue page_view_row(const PageView& view) {
  return {{format::Timestamp{view.time_ms}, view.customer, view.product, std::string(view.device),
           std::string(view.referrer)}};
}

int64_t price_cents_of(const format::RowValue& product) { return cents_of(product.fields[3]); }

std::optional<Order> parse_order(const format::RowValue& row) {
  const auto& fields = row.fields;
  const auto* status = std::ranges::find(kStatusNames, std::string_view(fields[5].get<std::string>()));
  if (status == kStatusNames.end()) return std::nullopt;
  return Order{.id = fields[0].get<int64_t>(),
               .customer = fields[1].get<int32_t>(),
               .product = fields[2].get<int32_t>(),
               .quantity = fields[3].get<int32_t>(),
               .total_cents = cents_of(fields[4]),
               .status = static_cast<OrderStatus>(status - kStatusNames.begin()),
               .placed_ms = fields[6].get<format::Timestamp>().millis,
               .updated_ms = fields[7].get<format::Timestamp>().millis};
}

}  // namespace strom::app::demo
