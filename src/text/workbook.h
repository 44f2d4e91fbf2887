// Recognizes spreadsheet workbooks, which cannot be loaded, so that the error can name the remedy. Pure.
#pragma once

#include <string_view>

namespace strom::text {

// This follows the name of the input in a message.
inline constexpr std::string_view kWorkbookProblem =
    "is a workbook (.xlsx, .xls, .ods) or a ZIP archive, which is not supported: save the sheet as CSV, or "
    "unpack the archive";

// Whether the first bytes are those of a ZIP archive (.xlsx, .ods) or of an OLE compound file (.xls).
inline bool is_workbook(std::string_view head) {
  return head.starts_with("PK\x03\x04") || head.starts_with("\xd0\xcf\x11\xe0");
}

}  // namespace strom::text
