// Translates between the configuration of a Kafka topic and the properties of its table. A value that Kafka
// accepts takes effect, or is reported as having no effect: refusing it would refuse the topic's retention
// too. Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "kafka/config/settings.h"
#include "kafka/error.h"
#include "model/table_descriptor.h"

namespace strom::kafka {

inline constexpr size_t kMaxSettingBytes = 1024;  // of a value

struct ConfigChange {
  // The numbers are those of the wire, where any other may appear too.
  enum class Operation : int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };
  std::string name;
  std::optional<std::string> value = std::nullopt;
  Operation operation = Operation::kSet;
};

// Changes of table properties and custom properties. No key is both set and reset.
struct PropertyChanges {
  model::Properties set;
  std::vector<std::string> reset;
  std::vector<std::string_view> without_effect;  // names of accepted settings that Strom does not follow

  void apply_to(model::TableDescriptor& table) const;
};

// Translates the changes in order, starting from the properties of `table`. A deletion restores the server's
// topic default. INVALID_CONFIG names the setting and what is expected; INVALID_REQUEST is for an unknown
// operation. Rules that relate several settings are the coordinator's.
Result<PropertyChanges> translate_changes(const model::TableDescriptor& table,
                                          std::span<const ConfigChange> changes,
                                          const BrokerSettings& broker);

// Gives a new topic the server's topic defaults, and then `settings`. Errors: those of translate_changes().
Result<PropertyChanges> apply_new_settings(model::TableDescriptor& table,
                                           std::span<const ConfigChange> settings,
                                           const BrokerSettings& broker);

// Parses `NAME=VALUE,...`, in which an item without '=' continues the previous value. The names and values
// are checked when they are applied. INVALID_CONFIG.
Result<TopicDefaults> parse_topic_defaults(std::string_view text);

// Returns the changes that delete every setting.
std::vector<ConfigChange> delete_all_settings();

struct DescribedSetting {
  std::string_view name;
  std::string value;
  ConfigType type = ConfigType::kString;
  bool overridden = false;  // by the topic
  bool read_only = false;
  std::string note = {};  // why the value has no effect; empty if it has
};

// Describes every setting of a table whose properties are valid.
std::vector<DescribedSetting> describe_settings(const model::TableDescriptor& table,
                                                const BrokerSettings& broker);

}  // namespace strom::kafka
