#include "base/display_text.h"

#include <cstdint>

#include <fmt/format.h>

#include "base/strings.h"

namespace strom {

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const size_t size = first_character(text).size;
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string printable(std::string_view text, std::string_view keep) {
  std::string shown;
  while (!text.empty()) {
    const size_t size = first_character(text).size;
    const auto lead = static_cast<uint8_t>(text[0]);
    if (size == 0 || ((lead < 0x20 || lead == 0x7f) && !keep.contains(text[0]))) {
      shown += lead == '\n'   ? "\\n"
               : lead == '\r' ? "\\r"
               : lead == '\t' ? "\\t"
                              : fmt::format("\\x{:02x}", lead);
    } else if (lead == 0xc2 && static_cast<uint8_t>(text[1]) < 0xa0) {
      shown += fmt::format("\\u{:04x}", static_cast<uint8_t>(text[1]));
    } else {
      shown += text.substr(0, size);
    }
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  return shown;
}

std::string excerpt(std::string_view text, size_t limit, std::string_view keep) {
  if (text.size() <= limit) return printable(text, keep);
  size_t head = limit * 2 / 3;
  size_t tail = text.size() - limit / 3;
  while (head > 0 && is_continuation_byte(text[head])) --head;
  while (tail < text.size() && is_continuation_byte(text[tail])) ++tail;
  return printable(text.substr(0, head), keep) + "…" + printable(text.substr(tail), keep);
}

}  // namespace strom
