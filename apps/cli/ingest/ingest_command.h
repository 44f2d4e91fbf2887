// strom ingest: pipelines from databases and topics into tables. Manual: docs/reference/ingest.md.
#pragma once

#include "cli/commands.h"

namespace strom::app {

Command add_ingest_command(CLI::App& app);

}  // namespace strom::app
