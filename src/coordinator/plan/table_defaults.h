// The defaults of tables that Strom's own tools create: SQL, the command line, HTTP, loads and pipelines.
// They ask for them with client::Admin::create_table_with_defaults(). Tables of Fluss's clients, and copies
// of existing tables, do not get them. Pure; any thread.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

// Adds the defaults that the user's descriptor `given` leaves open. `table` is that descriptor after
// apply_system_defaults().
void add_table_defaults(const State& state, const Settings& settings, const model::TableDescriptor& given,
                        model::TableDescriptor& table);

}  // namespace strom::coordinator
