#include "rpc/api.h"

#include <algorithm>
#include <array>

#include "base/check.h"

namespace strom::rpc {
namespace {

constexpr auto kRows = std::to_array<ApiRow>({
#define STROM_API(enumerator, key, name, min_version, max_version, served_by, kind, operation, resource, \
                  message)                                                                               \
  {ApiKey::enumerator,                                                                                   \
   name,                                                                                                 \
   min_version,                                                                                          \
   max_version,                                                                                          \
   ServedBy::served_by,                                                                                  \
   ApiKind::kind,                                                                                        \
   {Operation::operation, Resource::resource}},
#include "rpc/api.inc"
#undef STROM_API
});

// Fluss's keys are dense, so that a row is found by subtraction; the few of our own follow them.
constexpr int16_t kFirstKey = static_cast<int16_t>(kRows.front().key);
constexpr size_t kDense = 67;
constexpr bool rows_are_in_order() {
  for (size_t i = 0; i < kDense; ++i) {
    if (static_cast<size_t>(kRows[i].key) != kFirstKey + i) return false;
  }
  return std::ranges::is_sorted(kRows, {}, &ApiRow::key);
}
static_assert(rows_are_in_order());

// Only the handshake needs no permission, and only control requests are reserved for servers.
constexpr bool has_valid_permission(const ApiRow& row) {
  const auto [operation, resource] = row.permission;
  const bool handshake = row.kind == ApiKind::kHandshake;
  return handshake == (operation == Operation::kNone) && handshake == (resource == Resource::kNone) &&
         (operation != Operation::kInternal || row.kind == ApiKind::kControl);
}
static_assert(std::ranges::all_of(kRows, has_valid_permission));

}  // namespace

std::span<const ApiRow> api_table() { return kRows; }

const ApiRow* find_api(int16_t key) {
  if (key < kFirstKey) return nullptr;
  const auto place = static_cast<size_t>(key - kFirstKey);
  if (place < kDense) return &kRows[place];
  const std::span<const ApiRow> own = api_table().subspan(kDense);
  const auto found = std::ranges::find(own, ApiKey(key), &ApiRow::key);
  return found == own.end() ? nullptr : &*found;
}

const ApiRow& api_row(ApiKey key) {
  const ApiRow* row = find_api(static_cast<int16_t>(key));
  STROM_CHECK(row != nullptr, "no row for API key {}", static_cast<int16_t>(key));
  return *row;
}

std::string_view api_name(int16_t key) {
  const ApiRow* row = find_api(key);
  return row == nullptr ? "UNKNOWN" : row->name;
}

}  // namespace strom::rpc
