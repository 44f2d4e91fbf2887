// StagedRows: the rows of a statement between its query and its write. Because the query has ended before the
// first row is sent, it never reads its own rows, and its errors leave the table unchanged. Rows are stored
// in the table's row format, in memory and beyond that in a temporary file without a name. One thread.
#pragma once

#include <cstdio>
#include <deque>
#include <memory>

#include "format/row/row_codec.h"
#include "sql/write/row_converter.h"

namespace strom::sql {

class StagedRows {
 public:
  struct Limits {
    size_t memory_bytes = size_t{16} << 20;
    bool spill = true;  // If false, rows beyond `memory_bytes` are refused with kQueryOutOfMemory.
  };
  // Takes rows as a RowConverter of the plan returns them.
  StagedRows(const WritePlan& plan, Limits limits);
  StagedRows(format::RowFormat format, model::DataType row_type, Limits limits);

  // Must not follow next().
  Status add(const TableRows& rows);
  int64_t count() const { return count_; }
  // Returns the rows of one call of add(), in the order of these calls, and no rows at the end.
  Result<TableRows> next();
  // Makes next() start again.
  Status rewind();

 private:
  Status spill(const Buffer& chunk);
  Result<Buffer> next_chunk();

  const Limits limits_;
  const format::RowFormat format_;
  model::DataType row_type_;
  int64_t count_ = 0;
  // A chunk is a sequence of rows, each after its length. The file continues `chunks_`.
  std::deque<Buffer> chunks_;
  size_t memory_ = 0;
  std::unique_ptr<FILE, int (*)(FILE*)> file_{nullptr, std::fclose};
  std::deque<size_t> spilled_;  // the sizes of the file's chunks
  size_t read_ = 0;             // chunks
  bool reading_ = false;
};

}  // namespace strom::sql
