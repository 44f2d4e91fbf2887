// Trimming, ASCII case, percent-encoding and UTF-8. No function depends on the locale. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace strom {

std::string_view trim(std::string_view text, std::string_view blanks = " \t\r\n");
std::string without_final_slashes(std::string_view path);
// Returns at least one part. Each is trimmed.
std::vector<std::string_view> split(std::string_view text, char separator,
                                    std::string_view blanks = " \t\r\n");

constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }
constexpr char ascii_upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);
bool equal_ignoring_case(std::string_view a, std::string_view b);

// Escapes all bytes but letters, digits and `kept`, whose default is the unreserved set of RFC 3986.
std::string percent_encode(std::string_view text, std::string_view kept = "-._~");
// A malformed escape stands for itself, as in browsers.
std::string percent_decode(std::string_view text);
// Returns nothing if an escape is malformed.
std::optional<std::string> percent_decode_strictly(std::string_view text);
// Decodes a value of a form or query string, in which `+` also stands for a space.
std::string form_decode(std::string_view text);

struct Utf8Character {
  char32_t code = 0;
  size_t size = 0;
};
// Both fields are 0 if the text is empty or begins with a malformed sequence.
Utf8Character first_character(std::string_view text);
void append_utf8(std::string& text, char32_t code);
constexpr bool is_continuation_byte(char c) { return (static_cast<unsigned char>(c) & 0xc0) == 0x80; }
size_t count_characters(std::string_view text);
// Returns the longest prefix of at most `max_bytes` that does not end inside a character.
std::string_view utf8_prefix(std::string_view text, size_t max_bytes);

}  // namespace strom
