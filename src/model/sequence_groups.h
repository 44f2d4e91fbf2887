// Sequence groups: columns of a primary-key table that a write changes together, and only if its sequence is
// not below the stored one. Users name them in the custom properties `fields.SEQUENCE.sequence-group`, and
// the coordinator records them by column ID in a table option, which alone has an effect. Pure; any thread.
// Format: docs/formats/changelog.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/table_descriptor.h"

namespace strom::model {

inline constexpr std::string_view kSequenceGroupsKey = "table.sequence-groups";

// The columns are positions in one schema.
struct SequenceGroup {
  std::vector<size_t> sequence;  // These are compared in order, and null is the lowest value.
  std::vector<size_t> members;

  // Returns the sequence columns, followed by the members.
  std::vector<size_t> columns() const;
  friend bool operator==(const SequenceGroup&, const SequenceGroup&) = default;
};

// Whether the key has the form `fields.SEQUENCE.sequence-group`.
bool is_sequence_group_property(std::string_view key);

// Returns the recorded groups, without columns that the schema lacks. A group needs all its sequence columns.
// kInvalidConfig if the option is malformed.
Result<std::vector<SequenceGroup>> sequence_groups(const Properties& properties, const Schema& schema);

// Whether the custom property `key` of the table describes a recorded group.
bool is_recorded_sequence_group(const TableDescriptor& table, std::string_view key);

// Updates the record for those of `keys` that are sequence group properties: each adds or replaces its group,
// or removes it if the table lacks the property. Other groups stay. kInvalidConfig if the result is invalid.
Status record_sequence_groups(TableDescriptor& table, const std::vector<std::string>& keys);

// Adapts the record and its properties to the table's schema, which has replaced `previous`. kInvalidConfig
// if a sequence column was dropped, or the groups have become invalid.
Status adapt_sequence_groups(TableDescriptor& table, const Schema& previous);

// kInvalidTargetColumn if `targets`, which are positions in the schema, include only part of a group.
Status check_whole_groups(const std::vector<SequenceGroup>& groups, const Schema& schema,
                          const std::vector<size_t>& targets);

}  // namespace strom::model
