// LogRows: a batch of a table's log as a client gets it, and how to read its rows. The log of a primary-key
// table holds changes: what was inserted and deleted, and rows before and after an update. Any thread.
// Format: docs/formats/log-batch.md. Upstream counterpart: client/table/scanner/log/CompletedFetch.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "client/row_mapping.h"
#include "format/change_type.h"
#include "model/table_bucket.h"

namespace strom::client {

// What happened to a row, and the row.
struct ChangedRow {
  format::ChangeType change = format::ChangeType::kAppendOnly;
  format::RowValue row;
};

class LogRows {
 public:
  // The part of a batch that the scan wants: it may begin before the scan does, and end behind its end.
  struct Range {
    model::Offset first;
    int32_t count = 0;
  };
  // `batch` is one whole log batch, which holds the range.
  LogRows(model::TableBucket bucket, std::shared_ptr<const std::string> partition, Slice batch,
          std::shared_ptr<const RowMapping> mapping, Range range);

  const model::TableBucket& bucket() const { return bucket_; }
  // The partition's name, or null for a table without partitions.
  const std::string* partition() const { return partition_.get(); }
  // Offsets are gap-free: without a filter, row i has first_offset() + i.
  model::Offset first_offset() const { return range_.first; }
  int32_t row_count() const { return range_.count; }  // before they are filtered
  const Slice& batch() const { return batch_; }
  // From the columns of batch() to the chosen ones, for readers that decode it themselves.
  const RowMapping& mapping() const { return *mapping_; }
  // The first `count` of row_count() records.
  LogRows prefix(int32_t count) const {
    return {bucket_, partition_, batch_, mapping_, {range_.first, count}};
  }

  // The rows that match, in the order of their offsets, each with the chosen columns. kCorruptRecord when the
  // batch is damaged.
  Result<std::vector<format::RowValue>> decode() const;
  // The same with what happened to each.
  Result<std::vector<ChangedRow>> decode_changes() const;

 private:
  model::TableBucket bucket_;
  std::shared_ptr<const std::string> partition_;
  Slice batch_;
  std::shared_ptr<const RowMapping> mapping_;
  Range range_;
};

}  // namespace strom::client
