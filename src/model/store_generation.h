// StoreGeneration: tells apart the metadata stores that one cluster has had. An import leaves the old store
// intact, with the same cluster ID. Pure; any thread. Format: docs/formats/cluster-id.md.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "model/node_paths.h"

namespace strom::model {

struct StoreGeneration {
  static constexpr std::string_view kNode = node_paths::kStoreGeneration;
  static constexpr std::string_view kFile = ".strom_store_generation";

  uint32_t number = 0;  // It is 0 until the first import.
  uint64_t nonce = 0;   // Two imports of one export differ in this.

  // Returns generation 0 for empty or malformed text.
  static StoreGeneration parse(std::string_view text) {
    StoreGeneration found;
    const char* end = text.data() + text.size();
    const auto first = std::from_chars(text.data(), end, found.number);  // NOLINT: `end` bounds it.
    if (first.ptr != end) std::from_chars(first.ptr + 1, end, found.nonce);
    return found.number > 0 && found.to_string() == text ? found : StoreGeneration();
  }
  std::string to_string() const { return std::to_string(number) + " " + std::to_string(nonce); }

  // Returns whether a cluster that has used this generation must refuse a store of `other`.
  bool supersedes(const StoreGeneration& other) const { return number >= other.number && *this != other; }
  friend bool operator==(const StoreGeneration&, const StoreGeneration&) = default;
};

}  // namespace strom::model
