// The directory of a bucket. Readers derive it from the partition values in the manifest, so it must be
// spelled exactly as Paimon spells it. Format: docs/formats/paimon.md. Pure; any thread.
#pragma once

#include "paimon/manifest.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

// Relative to the table: "day=2024-03-01/bucket-2". kCorruptRecord if the partition does not fit the schema.
Result<std::string> bucket_path(const TableSchema& schema, const BucketKey& bucket);

}  // namespace strom::paimon
