// Schema evolution of an Iceberg table. Format: docs/formats/lake-columns.md. Pure; any thread.
#pragma once

#include "iceberg/updates.h"
#include "lake/evolution.h"

namespace strom::iceberg {

lake::LakeColumns lake_columns(const Metadata& metadata);

// The new schema and column map, if they differ. kInvalidTable with the reason.
Result<Updates> evolution_updates(const Metadata& metadata, const lake::Evolution& evolution);

}  // namespace strom::iceberg
