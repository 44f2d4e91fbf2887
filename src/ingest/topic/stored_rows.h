// StoredRows: digests of the rows and dead letters at the offsets that a resync reads again. They tell a
// record that is already stored from a new one with the same offset. Lives on: the worker's loop.
#pragma once

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

class StoredRows {
 public:
  // Covers a bounded range of each partition from its next offset on, and of the partition of `first` from
  // there.
  StoredRows(const std::vector<PartitionState>& partitions, const Message& first);

  // Each of these scans a whole table.
  async::Task<Status> read_rows(Worker& worker, model::TablePath table);
  async::Task<Status> read_letters(Worker& worker, model::TablePath table);

  bool covers(int64_t partition, int64_t offset) const;
  // The columns must have the types that they had in read_rows().
  bool has_row(const format::RowValue& row, const Columns& columns) const;
  bool has_letter(const Message& message) const;

 private:
  struct Digests {
    std::vector<model::Column> columns;
    std::vector<size_t> sorted;
  };

  async::Task<Result<Digests>> read(Worker& worker, model::TablePath table,
                                    std::vector<std::string> names) const;

  std::vector<std::pair<int64_t, int64_t>> ranges_;  // by partition, the first offset and the end
  Digests rows_;
  Digests letters_;
};

}  // namespace strom::ingest::topic
