#include "format/row/decimal.h"

#include <algorithm>
#include <array>

namespace strom::format {
namespace {

using UInt128 = unsigned __int128;

UInt128 magnitude(Int128 value) {
  return value < 0 ? -static_cast<UInt128>(value) : static_cast<UInt128>(value);
}

constexpr auto kPowersOfTen = [] {
  std::array<UInt128, kMaxDecimalPrecision + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

UInt128 power_of_ten(int exponent) { return kPowersOfTen[static_cast<size_t>(exponent)]; }

Error not_decimal(std::string_view text, int precision, int scale, std::string_view why) {
  return make_error(ErrorCode::kCorruptMessage, "expected a DECIMAL({}, {}) such as -12.5, found \"{}\": {}",
                    precision, scale, text, why);
}

}  // namespace

std::string to_text(const Decimal& decimal) {
  UInt128 rest = magnitude(decimal.unscaled);
  std::string digits;
  do {
    digits += static_cast<char>('0' + static_cast<int>(rest % 10));
    rest /= 10;
  } while (rest != 0);
  const size_t scale = static_cast<size_t>(std::max(decimal.scale, 0));
  if (digits.size() <= scale) digits.append(scale + 1 - digits.size(), '0');
  std::reverse(digits.begin(), digits.end());
  if (scale > 0) digits.insert(digits.size() - scale, 1, '.');
  return decimal.unscaled < 0 ? "-" + digits : digits;
}

bool fits_precision(Int128 unscaled, int precision) {
  return precision >= 1 && precision <= kMaxDecimalPrecision && magnitude(unscaled) < power_of_ten(precision);
}

Result<Decimal> parse_decimal(std::string_view text, int precision, int scale) {
  if (precision < 1 || precision > kMaxDecimalPrecision || scale < 0 || scale > precision)
    return not_decimal(text, precision, scale,
                       "the type is not valid (1 <= precision <= 38, 0 <= scale <= precision)");
  std::string_view rest = text;
  const bool negative = rest.starts_with('-');
  if (negative || rest.starts_with('+')) rest.remove_prefix(1);

  const UInt128 limit = power_of_ten(precision);
  UInt128 value = 0;
  int fraction_digits = -1;  // digits after the point so far; -1 before the point
  bool any_digit = false;
  for (const char c : rest) {
    if (c == '.' && fraction_digits < 0) {
      fraction_digits = 0;
      continue;
    }
    if (c < '0' || c > '9') return not_decimal(text, precision, scale, "not a number");
    any_digit = true;
    if (fraction_digits >= 0 && ++fraction_digits > scale)
      return not_decimal(text, precision, scale, "too many digits after the point");
    if (value >= limit / 10) return not_decimal(text, precision, scale, "too many digits");
    value = value * 10 + static_cast<UInt128>(c - '0');
  }
  if (!any_digit) return not_decimal(text, precision, scale, "not a number");
  for (int i = std::max(fraction_digits, 0); i < scale; ++i) {
    if (value >= limit / 10) return not_decimal(text, precision, scale, "too many digits");
    value *= 10;
  }
  const Int128 unscaled = static_cast<Int128>(value);
  return Decimal{.unscaled = negative ? -unscaled : unscaled, .precision = precision, .scale = scale};
}

std::optional<Int128> multiply_decimals(Int128 a, Int128 b, int scale) {
  // 256 bits in digits of 64, the lowest first.
  std::array<uint64_t, 4> product{};
  const std::array<UInt128, 2> factors{magnitude(a), magnitude(b)};
  for (size_t i = 0; i < 2; ++i) {
    UInt128 carry = 0;
    for (size_t j = 0; j < 2; ++j) {
      carry += static_cast<UInt128>(static_cast<uint64_t>(factors[0] >> 64 * i)) *
                   static_cast<uint64_t>(factors[1] >> 64 * j) +
               product[i + j];
      product[i + j] = static_cast<uint64_t>(carry);
      carry >>= 64;
    }
    product[i + 2] = static_cast<uint64_t>(carry);
  }
  // Half a unit more, then the division may cut off.
  UInt128 carry = scale == 0 ? 0 : power_of_ten(scale) / 2;
  for (uint64_t& digit : product) {
    carry += digit;
    digit = static_cast<uint64_t>(carry);
    carry >>= 64;
  }
  constexpr int kStep = 19;  // the largest power of ten in 64 bits
  for (int left = scale; left > 0; left -= kStep) {
    const auto divisor = static_cast<uint64_t>(power_of_ten(std::min(left, kStep)));
    UInt128 rest = 0;
    for (auto digit = product.rbegin(); digit != product.rend(); ++digit) {
      rest = rest << 64 | *digit;
      *digit = static_cast<uint64_t>(rest / divisor);
      rest %= divisor;
    }
  }
  const UInt128 result = static_cast<UInt128>(product[1]) << 64 | product[0];
  if (product[2] != 0 || product[3] != 0 || result >= power_of_ten(kMaxDecimalPrecision)) return std::nullopt;
  return (a < 0) != (b < 0) ? -static_cast<Int128>(result) : static_cast<Int128>(result);
}

Buffer to_big_endian(Int128 value) {
  Buffer bytes(sizeof(Int128));
  for (size_t i = 0; i < bytes.size(); ++i)
    bytes[bytes.size() - 1 - i] = static_cast<uint8_t>(static_cast<UInt128>(value) >> (8 * i));
  // A leading byte that only repeats the sign bit of the next one carries nothing.
  const uint8_t sign = value < 0 ? 0xff : 0x00;
  size_t skip = 0;
  while (skip + 1 < bytes.size() && bytes[skip] == sign && (bytes[skip + 1] & 0x80) == (sign & 0x80)) ++skip;
  bytes.erase(bytes.begin(), bytes.begin() + static_cast<ptrdiff_t>(skip));
  return bytes;
}

Result<Int128> from_big_endian(ByteView bytes) {
  if (bytes.empty() || bytes.size() > sizeof(Int128)) {
    return make_error(ErrorCode::kCorruptRecord, "expected 1 to 16 bytes of a decimal, found {}",
                      bytes.size());
  }
  UInt128 value = (bytes[0] & 0x80) != 0 ? ~static_cast<UInt128>(0) : 0;
  for (const uint8_t byte : bytes) value = value << 8 | byte;
  return static_cast<Int128>(value);
}

}  // namespace strom::format
