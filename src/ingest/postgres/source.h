// PostgreSQL as a Source: logical replication through a slot and a publication. Usage:
// docs/reference/ingest.md.
#pragma once

#include "ingest/source.h"

namespace strom::ingest::postgres {

Result<std::unique_ptr<Source>> open_source(const SourceOptions& options);

}  // namespace strom::ingest::postgres
