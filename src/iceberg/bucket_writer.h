// The BucketWriter of Iceberg tables: turns a bucket's changes into data files and position deletes.
#pragma once

#include <functional>
#include <memory>

#include "columnar/lake_table.h"
#include "iceberg/bucket_editor.h"

namespace strom::iceberg {

// `layout` outlives the writer. finish() passes the editor to `done`.
std::unique_ptr<columnar::BucketWriter> make_bucket_writer(const Layout& layout,
                                                           std::unique_ptr<BucketEditor> editor,
                                                           columnar::WriteMode mode,
                                                           std::function<void(const BucketEditor&)> done);

}  // namespace strom::iceberg
