// Creates the empty Lance dataset that the Flink tiering job appends to, through Python's pylance package.
#pragma once

#include "base/result.h"
#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::app {

// As columnar::Catalog::create_table. `options` are the server's; the interpreter is `python3` on PATH, or
// $STROM_LANCE_PYTHON.
Status create_lance_table(const model::TablePath& path, const model::TableDescriptor& descriptor,
                          const model::Properties& options, bool allow_data);

}  // namespace strom::app
