// PlainCells: writes the usual values of one Arrow array straight from its buffers, with the bytes that
// ColumnWriter gives them. Exports spend most of their time here. One thread.
#pragma once

#include <string>

#include <arrow/type_fwd.h>

#include "sql/postgres/result_columns.h"

namespace strom::sql::postgres {

class PlainCells {
 public:
  // `array` outlives the object.
  PlainCells(const ResultColumn& column, const arrow::Array& array, bool binary);

  // Appends the length and the value. Returns false, and appends nothing, if the value needs a ColumnWriter.
  bool write(std::string& out, int64_t row) const;

 private:
  enum class Kind : uint8_t { kOther, kWord4, kWord8, kDigits4, kDigits8, kText, kNumeric };

  bool write_text(std::string& out, int64_t row) const;
  bool write_numeric(std::string& out, int64_t row) const;

  Kind kind_ = Kind::kOther;
  const uint8_t* validity_ = nullptr;
  const uint8_t* values_ = nullptr;
  const char* characters_ = nullptr;
  int64_t first_ = 0;
  int scale_ = 0;
};

}  // namespace strom::sql::postgres
