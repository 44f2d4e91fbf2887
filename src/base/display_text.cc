#include "base/display_text.h"

#include <cstdint>

#include <fmt/format.h>

namespace strom {

namespace {

bool is_continuation_byte(char c) { return (static_cast<uint8_t>(c) & 0xc0) == 0x80; }

// The size of the character at the start of `text`; 0 if it is malformed.
size_t utf8_character_size(std::string_view text) {
  const auto lead = static_cast<uint8_t>(text[0]);
  if (lead < 0x80) return 1;
  const size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < size) return 0;
  uint32_t code = lead & (0x7fU >> size);
  for (size_t i = 1; i < size; ++i) {
    if (!is_continuation_byte(text[i])) return 0;
    code = code << 6 | (static_cast<uint8_t>(text[i]) & 0x3fU);
  }
  const bool overlong = code < (size == 4 ? 0x10000U : size == 3 ? 0x800U : 0x80U);
  return overlong || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? 0 : size;
}

}  // namespace

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const size_t size = utf8_character_size(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string printable(std::string_view text, std::string_view keep) {
  std::string shown;
  while (!text.empty()) {
    const size_t size = utf8_character_size(text);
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
