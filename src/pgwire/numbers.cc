#include "pgwire/numbers.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <limits>
#include <vector>

#include "base/bytes.h"
#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pgwire/sqlstate.h"

namespace strom::pgwire {

namespace {

// The values of the sign field.
constexpr uint16_t kNumericNegative = 0x4000;
constexpr std::pair<std::string_view, uint16_t> kSpecialNumerics[] = {
    {"NaN", 0xc000}, {"Infinity", 0xd000}, {"-Infinity", 0xf000}};

// The number is digits[0].digits[1…] × 10^exponent.
struct Scientific {
  std::string digits;
  int exponent = 0;

  explicit Scientific(std::string_view text) {
    const size_t e = text.find('e');
    std::ranges::remove_copy(text.substr(0, e), std::back_inserter(digits), '.');
    exponent = parse_integer<int>(text.substr(text[e + 1] == '+' ? e + 2 : e + 1)).value_or(0);
  }

  // Whether the number is exactly halfway between two floating-point numbers of this many bits.
  bool is_midpoint(int bits) const {
    const int power = exponent + 1 - static_cast<int>(digits.size());
    if (power < 0 || power > 23) return false;
    unsigned __int128 odd = parse_integer<uint64_t>(digits).value_or(0);
    if (odd == 0) return false;
    for (int i = 0; i < power; ++i) odd *= 5;
    while (odd % 2 == 0) odd /= 2;
    return odd >> bits == 1;
  }
};

// Unlike std::to_chars, PostgreSQL never writes a midpoint, although it would be read back correctly.
template <class T>
Scientific shortest_digits(T value) {
  constexpr auto kFormat = std::chars_format::scientific;
  char text[48];
  Scientific number({text, std::to_chars(text, std::end(text), value, kFormat).ptr});
  for (T read = value; read != value || number.is_midpoint(std::numeric_limits<T>::digits);) {
    const char* end =
        std::to_chars(text, std::end(text), value, kFormat, static_cast<int>(number.digits.size())).ptr;
    std::from_chars(text, end, read);
    number = Scientific({text, end});
  }
  return number;
}

template <class T>
void append_any_float(std::string& out, T value, int32_t extra_digits) {
  constexpr int kDigits = std::numeric_limits<T>::digits10;
  if (!std::isfinite(value)) {
    out += std::isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity";
    return;
  }
  if (extra_digits <= 0) {
    out += fmt::format("{:.{}g}", static_cast<double>(value), std::max(1, kDigits + extra_digits));
    return;
  }
  if (std::signbit(value)) out += '-';
  auto [digits, exponent] = shortest_digits(std::abs(value));
  if (exponent < -4 || exponent >= kDigits) {
    if (digits.size() > 1) digits.insert(1, ".");
    out += fmt::format("{}e{:+03}", digits, exponent);
  } else if (exponent < 0) {
    out.append("0.").append(static_cast<size_t>(-exponent - 1), '0').append(digits);
  } else if (const size_t whole = static_cast<size_t>(exponent) + 1; whole < digits.size()) {
    out += digits.insert(whole, ".");
  } else {
    out.append(digits).append(whole - digits.size(), '0');
  }
}

bool has_only_digits(std::string_view text) {
  return text.find_first_not_of("0123456789") == std::string_view::npos;
}

// `point` is the number of digits before the point, and may lie outside them.
Result<std::string> place_point(bool negative, std::string digits, int64_t point, int64_t scale) {
  const size_t zeros = std::min(digits.find_first_not_of('0'), digits.size());
  digits.erase(0, zeros);
  point = digits.empty() ? 0 : point - static_cast<int64_t>(zeros);
  if (point > kMaxNumericDigits || scale > kMaxNumericDigits || point < -kMaxNumericDigits) {
    return make_error(kOutOfRange,
                      "value overflows numeric format: the limit is {} digits on each side of the point",
                      kMaxNumericDigits);
  }
  if (point < 1) digits.insert(0, static_cast<size_t>(1 - point), '0');
  point = std::max<int64_t>(point, 1);
  digits.resize(static_cast<size_t>(point + scale), '0');
  const bool is_zero = digits.find_first_not_of('0') == std::string::npos;
  if (scale > 0) digits.insert(static_cast<size_t>(point), ".");
  return negative && !is_zero ? "-" + digits : digits;
}

}  // namespace

void append_float(std::string& out, float value, int32_t extra_digits) {
  append_any_float(out, value, extra_digits);
}

void append_float(std::string& out, double value, int32_t extra_digits) {
  append_any_float(out, value, extra_digits);
}

Result<std::string> canonical_numeric(std::string_view text) {
  const std::string lower = to_lower(trim(text));
  std::string_view rest = lower;
  if (rest == "nan") return std::string("NaN");
  const bool negative = rest.starts_with('-');
  if (negative || rest.starts_with('+')) rest.remove_prefix(1);
  if (rest == "inf" || rest == "infinity") return std::string(negative ? "-Infinity" : "Infinity");
  std::optional<int32_t> exponent = 0;
  if (const size_t e = rest.find('e'); e != std::string_view::npos) {
    const bool has_plus = rest.substr(e + 1).starts_with('+') && has_only_digits(rest.substr(e + 2));
    exponent = parse_integer<int32_t>(rest.substr(e + (has_plus ? 2 : 1)));
    rest = rest.substr(0, e);
  }
  const std::string_view whole = rest.substr(0, rest.find('.'));
  const std::string_view fraction = rest.substr(std::min(whole.size() + 1, rest.size()));
  if (!exponent || whole.size() + fraction.size() == 0 || !has_only_digits(whole) ||
      !has_only_digits(fraction))
    return make_error(kInvalidText, "invalid input syntax for type numeric: \"{}\"", excerpt(text, 100));
  return place_point(negative, std::string(whole).append(fraction), std::ssize(whole) + *exponent,
                     std::max<int64_t>(0, std::ssize(fraction) - *exponent));
}

Result<std::string> numeric_from_binary(std::string_view bytes) {
  const auto field = [&](size_t index) { return load_be<uint16_t>(as_bytes(bytes).data() + 2 * index); };
  const auto invalid = [] {
    return make_error(kInvalidBinary, "incorrect binary data format for type numeric");
  };
  if (bytes.size() < 8 || bytes.size() != 8 + 2 * size_t{field(0)}) return invalid();
  for (const auto& [name, sign] : kSpecialNumerics) {
    if (field(2) == sign) return std::string(name);
  }
  if (field(2) != 0 && field(2) != kNumericNegative) return invalid();
  std::string digits;
  for (size_t i = 0; i < field(0); ++i) {
    if (field(4 + i) > 9999) return invalid();
    digits += fmt::format("{:04}", field(4 + i));
  }
  return place_point(field(2) != 0, std::move(digits), 4 * (int64_t{static_cast<int16_t>(field(1))} + 1),
                     field(3));
}

void append_binary_numeric(std::string& out, std::string_view canonical) {
  for (const auto& [name, sign] : kSpecialNumerics) {
    if (canonical != name) continue;
    // PostgreSQL sends a scale of 32 with the infinities.
    for (const int field : {0, 0, int{sign}, name == "NaN" ? 0 : 32})
      append_be(out, static_cast<uint16_t>(field));
    return;
  }
  const bool negative = canonical.starts_with('-');
  if (negative) canonical.remove_prefix(1);
  const std::string_view whole = canonical.substr(0, canonical.find('.'));
  const std::string_view fraction = canonical.substr(std::min(whole.size() + 1, canonical.size()));
  std::string digits(3 - (whole.size() + 3) % 4, '0');
  digits.append(whole).append(fraction).append(3 - (fraction.size() + 3) % 4, '0');
  const size_t first_digit = digits.find_first_not_of('0');
  const bool is_zero = first_digit == std::string::npos;
  const size_t first = is_zero ? 0 : first_digit / 4;
  const size_t end = is_zero ? 0 : digits.find_last_not_of('0') / 4 + 1;
  append_be(out, static_cast<uint16_t>(end - first));
  append_be(out, static_cast<uint16_t>(is_zero ? 0 : (whole.size() + 3) / 4 - 1 - first));
  append_be(out, negative && !is_zero ? kNumericNegative : uint16_t{0});
  append_be(out, static_cast<uint16_t>(fraction.size()));
  for (size_t i = first; i < end; ++i)
    append_be(out, parse_integer<uint16_t>(std::string_view(digits).substr(4 * i, 4)).value_or(0));
}

std::string_view without_trailing_zeros(std::string_view canonical) {
  if (!canonical.contains('.')) return canonical;
  canonical = canonical.substr(0, canonical.find_last_not_of('0') + 1);
  return canonical.ends_with('.') ? canonical.substr(0, canonical.size() - 1) : canonical;
}

}  // namespace strom::pgwire
