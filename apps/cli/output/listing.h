// What the commands that list and describe things print: a table for people, or one JSON document for
// programs.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "model/ids.h"
#include "model/json.h"
#include "text/json_value.h"

namespace strom::app {

using text::Json;

enum class Output { kTable, kJson };

// --output table|json
void add_output_option(CLI::App& command, Output& output);

// Names, one a line or as a JSON array.
Status print_names(Output output, const std::vector<std::string>& names);
Status print_json(const Json& json);

using model::json_of;
// Returns null for kNoServer.
Json json_of(model::ServerId leader);
// "2024-02-29 13:45:07.123Z"
std::string time_text(model::Timestamp time);
// The same as JSON; null for kNoTimestamp.
Json json_of(model::Timestamp time);

}  // namespace strom::app
