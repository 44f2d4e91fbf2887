// MySQL and MariaDB as a Source, from the row binlog. Lives on: the driver's thread. Written down in
// docs/reference/ingest.md and docs/decisions/0072-ingest-from-mysql.md.
#pragma once

#include "ingest/source.h"

namespace strom::ingest::mysql {

// Connects, and changes nothing.
Result<std::unique_ptr<Source>> open_source(const SourceOptions& options);

}  // namespace strom::ingest::mysql
