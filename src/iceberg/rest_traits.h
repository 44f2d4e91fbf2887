// How REST catalogs differ in what they leave to their clients. The protocol has no way to ask, so known ones
// are recognized and options cover the rest. Pure; any thread. Written down in
// docs/reference/lakehouse-catalogs.md.
#pragma once

#include "iceberg/metadata.h"
#include "model/properties.h"

namespace strom::iceberg {

// Sets `takes_tags`, `maintained_by_catalog` and `versioned_by_catalog`.
void set_catalog_traits(const model::Properties& options, Metadata& metadata);

}  // namespace strom::iceberg
