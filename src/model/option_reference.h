// Describes the table options, for docs/reference/table-options.md and the HTTP API. topic_options.h
// describes those of Kafka topics. Pure; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "model/table_options.h"

namespace strom::model {

struct DocumentedOption {
  std::string_view key;
  // Returns an empty string if the option is not set, or if TableOptions does not hold it.
  std::string (*value_in)(const TableOptions&);
  std::string_view description;  // Markdown, with links relative to docs/reference/
};

enum class OptionGroup : uint8_t { kLog, kKv, kPartition, kLake };

std::span<const DocumentedOption> documented_options(OptionGroup group);

}  // namespace strom::model
