#include "ingest/mysql/charset.h"

#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/mysql/byte_reader.h"

namespace strom::ingest::mysql {
namespace {

using MaybeText = std::optional<std::string>;

constexpr size_t kMaxCachedPages = 1024;

MaybeText from_code_units(std::string_view bytes, size_t width, bool little_endian) {
  ByteReader reader(as_bytes(bytes));
  const auto next = [&] { return little_endian ? reader.little_endian(width) : reader.big_endian(width); };
  std::string text;
  while (!reader.empty()) {
    uint64_t code = next();
    if (code >= 0xD800 && code < 0xE000) {
      const uint64_t low = next();
      if (width != 2 || code >= 0xDC00 || low < 0xDC00 || low >= 0xE000) return std::nullopt;
      code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
    }
    if (reader.failed() || code > 0x10FFFF) return std::nullopt;
    append_utf8(text, code);
  }
  return text;
}

}  // namespace

Charset::Charset(std::string name, size_t max_character_bytes, PageLoader load)
    : name_(std::move(name)), max_character_bytes_(max_character_bytes), load_(std::move(load)) {}

Result<MaybeText> Charset::to_utf8(std::string_view bytes, bool reversible) {
  if (name_.starts_with("utf8") || is_binary()) return is_utf8(bytes) ? MaybeText(bytes) : MaybeText();
  if (name_.starts_with("utf") || name_ == "ucs2") {
    return from_code_units(bytes, name_ == "utf32" ? 4 : 2, name_ == "utf16le");
  }
  if (pages_.size() > kMaxCachedPages) pages_.clear();
  const Page* first_page = STROM_TRY(page(""));
  std::string text;
  text.reserve(bytes.size());
  while (!bytes.empty()) {
    const Character* found = &(*first_page)[static_cast<uint8_t>(bytes[0])];
    size_t length = 1;
    for (; found->utf8.empty(); ++length) {
      if (length >= std::min(max_character_bytes_, bytes.size())) return MaybeText();
      const Page* next_page = STROM_TRY(page(bytes.substr(0, length)));
      found = &(*next_page)[static_cast<uint8_t>(bytes[length])];
    }
    if (reversible && !found->reversible) return MaybeText();
    text += found->utf8;
    bytes.remove_prefix(length);
  }
  return MaybeText(std::move(text));
}

Result<const Charset::Page*> Charset::page(std::string_view prefix) {
  auto found = pages_.find(prefix);
  if (found == pages_.end()) found = pages_.emplace(prefix, STROM_TRY(load_(prefix))).first;
  return &found->second;
}

}  // namespace strom::ingest::mysql
