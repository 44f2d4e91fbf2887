// strom table rebuild: changes what ALTER cannot, such as a table's buckets, while the table is written.
#pragma once

#include "cli/session.h"

namespace strom::app {

std::pair<CLI::App*, Command> add_rebuild_command(CLI::App& group);

}  // namespace strom::app
