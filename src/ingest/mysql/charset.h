// Charset: converts text from one of the server's character sets to UTF-8. The mapping of a set that is not
// an encoding of Unicode comes from the server, because iconv's tables differ from it. Lives on: one thread.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"

namespace strom::ingest::mysql {

class Charset {
 public:
  struct Character {
    std::string utf8;         // empty if the bytes are not exactly one character of Unicode
    bool reversible = false;  // converting it back gives the same bytes
  };
  using Page = std::array<Character, 256>;
  // Returns what `prefix` means when each possible byte follows it.
  using PageLoader = std::function<Result<Page>(std::string_view prefix)>;

  explicit Charset(std::string name, size_t max_character_bytes = 1, PageLoader load = nullptr);

  const std::string& name() const { return name_; }
  bool is_binary() const { return name_ == "binary"; }
  // Returns nothing if the bytes have no equivalent, or with `reversible`, none that only they have. Binary
  // strings count as UTF-8. Fails only if the loader does.
  Result<std::optional<std::string>> to_utf8(std::string_view bytes, bool reversible = false);

 private:
  Result<const Page*> page(std::string_view prefix);

  std::string name_;
  size_t max_character_bytes_;
  PageLoader load_;
  std::map<std::string, Page, std::less<>> pages_;
};

}  // namespace strom::ingest::mysql
