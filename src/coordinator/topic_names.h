// Kafka clients read a table under the name `database.table`, which a topic may have too. Pure.
// Format: docs/formats/kafka.md.
#pragma once

#include <string>

#include "coordinator/state.h"

namespace strom::coordinator {

// Returns the ordinary table with the name of the topic that has these properties, or null.
const TableState* table_behind_topic(const State& state, const model::Properties& topic);

// Describes how a topic hides the table from Kafka clients, with the remedy. Returns an empty string if none
// does. `database` is kafka.database.
std::string describe_hiding_topic(const State& state, const std::string& database, const TablePath& table);

}  // namespace strom::coordinator
