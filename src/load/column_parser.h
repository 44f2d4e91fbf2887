// ColumnParser: parses CSV records straight into a ColumnBlock. A cell that the fast path rejects goes to
// text::parse_cell(), and a record that still fails is read again as a row, so values, errors and notices are
// those of RowSource::row() and RowCheck. One thread.
#pragma once

#include "client/block_router.h"
#include "load/row_check.h"
#include "text/plain_cell.h"

namespace strom::load {

class ColumnParser {
 public:
  // `router` also checks partition values; it may be null. It outlives the parser.
  ColumnParser(ReadContext context, const client::RowRouter* router);

  // Returns an empty block that stays in the CPU's cache.
  format::ColumnBlock make_block() const;
  // Adds the source's record to `block`, which is not full, and returns its approximate size. After an error
  // the block is unchanged.
  Result<size_t> add_record(RowSource& source, format::ColumnBlock& block);

 private:
  struct Column {
    const model::DataType* type;
    text::PlainCellParser parse;
    bool is_text;
    bool has_numbers;  // It is a number, or is nested.
  };
  // These return the size of the values without their fixed share, or nothing if the record is bad.
  std::optional<size_t> set_cells(const CsvRecord& record, format::ColumnBlock& block, bool& rounded) const;
  std::optional<size_t> set_general_cell(std::string_view text, size_t position, format::ColumnBlock& block,
                                         bool& rounded) const;
  bool is_storable(const format::ColumnBlock& block);

  const ReadContext context_;
  const RowCheck check_;
  const std::shared_ptr<const model::DataType> row_type_;
  std::optional<client::BlockRouter> router_;
  std::vector<Column> columns_;
  std::vector<size_t> required_;  // the NOT NULL columns that are read
};

}  // namespace strom::load
