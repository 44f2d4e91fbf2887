// RemovalOrder: which rows a tiering round is to remove from a table's lake. A value; any thread. Protocol:
// docs/formats/lake-nodes.md.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "model/ids.h"

namespace strom::model {

inline constexpr size_t kMaxRemovalPredicateBytes = size_t{1} << 20;

struct RemovalOrder {
  int64_t id = 0;  // chosen by the client
  SchemaId schema{};
  std::optional<std::string> predicate =
      std::nullopt;  // an encoded PbPredicate; without one, every row matches
  std::optional<std::string> partition = std::nullopt;  // its name
  bool drops_partitions = false;                        // Only the coordinator knows this.
};
using RemovalOrderPtr = std::shared_ptr<const RemovalOrder>;

// What PREPARE is told about a snapshot that removes rows.
struct RemovedRows {
  int64_t removal = 0;  // RemovalOrder::id
  int64_t rows = 0;
};

}  // namespace strom::model
