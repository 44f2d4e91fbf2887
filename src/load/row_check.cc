#include "load/row_check.h"

#include "base/display_text.h"

namespace strom::load {

Result<size_t> RowCheck::check(const format::RowValue& row, LoadNotices& notices) const {
  size_t bytes = 0;
  for (const size_t position : columns_.wanted()) {
    const model::Column& column = columns_.schema().columns()[position];
    const auto fits = text::check_storable(row.fields[position], column.type, notices.rounded_time);
    if (!fits.ok()) return in_context(fits.error(), "column {}", column.name);
    bytes += *fits;
  }
  if (router_ != nullptr) {
    if (const auto name = router_->partition(row); !name.ok()) {
      return reword(name.error(),
                    "{}; a partition value is never null and has only ASCII letters, digits, _ and -, so "
                    "change the value, partition by another column, or use --skip-bad-rows",
                    excerpt(name.error().message, 300));
    }
  }
  return bytes;
}

}  // namespace strom::load
