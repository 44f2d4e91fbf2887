// The BucketWriter of Iceberg tables: turns a bucket's changes into data files and deletes.
#pragma once

#include <functional>
#include <memory>

#include "columnar/lake_table.h"
#include "iceberg/bucket_editor.h"

namespace strom::iceberg {

// The editors of all Iceberg partitions of one bucket. New rows go to the first.
using Editors = std::vector<std::unique_ptr<BucketEditor>>;
// Receives the files that a writer has added and removed, from its finish().
using ChangeSink = std::function<void(const Changes&)>;

// The references outlive the writer.
struct ChangeWriterTarget {
  const Layout& layout;  // It has no time fields.
  Editors editors;
  columnar::WriteMode mode = columnar::WriteMode::kChanges;
  bool has_new_inserts = false;  // No insert replaces a row.
  // It gets the first batch of a primary-key bucket before `layout.order` is read, and may change that.
  std::function<Status(const arrow::RecordBatch&)> choose_order;
  ChangeSink done;
};

std::unique_ptr<columnar::BucketWriter> make_bucket_writer(ChangeWriterTarget target);

}  // namespace strom::iceberg
