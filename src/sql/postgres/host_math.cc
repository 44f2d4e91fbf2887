// The host functions for roots, powers, logarithms and variances of numerics. A result is correctly rounded,
// and has the scale that PostgreSQL 15 gives it.
#include <algorithm>
#include <cmath>

#include <boost/multiprecision/cpp_int.hpp>

#include "base/parse_integer.h"
#include "pgwire/calendar.h"
#include "pgwire/numbers.h"
#include "sql/postgres/host_functions.h"

namespace strom::sql::postgres {

namespace {

using Big =
    boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>, boost::multiprecision::et_off>;

constexpr int kMaxMathDigits = 1000;  // on either side of the point
constexpr int kSignificantDigits = 16;

Big power_of_ten(int exponent) { return pow(Big(10), static_cast<unsigned>(exponent)); }

// Rounds half away from zero.
Big rounded_quotient(const Big& a, const Big& b) {
  return a.sign() * b.sign() * ((2 * abs(a) / abs(b) + 1) / 2);
}

// The number is unscaled × 10^-scale.
struct BigNumber {
  Big unscaled;
  int scale = 0;

  static Result<BigNumber> of(std::string_view text) {
    std::string digits = STROM_TRY(pgwire::canonical_numeric(text));
    if (digits.back() > '9' || digits.size() > kMaxMathDigits)
      return raised("22003", fmt::format("expected a finite numeric of at most {} digits", kMaxMathDigits));
    const bool is_negative = digits.starts_with('-');
    const size_t scale = digits.contains('.') ? digits.size() - digits.find('.') - 1 : 0;
    std::erase(digits, '.');
    digits.erase(0, std::min(digits.find_first_not_of("-0"), digits.size() - 1));
    return BigNumber{is_negative ? -Big(digits) : Big(digits), static_cast<int>(scale)};
  }

  std::string text() const {
    std::string digits = abs(unscaled).str();
    const auto places = static_cast<size_t>(scale);
    if (digits.size() <= places) digits.insert(0, places + 1 - digits.size(), '0');
    if (scale > 0) digits.insert(digits.size() - places, ".");
    return unscaled < 0 ? "-" + digits : digits;
  }

  // The power of ten of the first digit.
  int weight() const { return unscaled == 0 ? 0 : static_cast<int>(abs(unscaled).str().size()) - scale - 1; }
  long double estimate() const { return unscaled.convert_to<long double>() / std::pow(10.0L, scale); }
  Big fixed(unsigned bits) const { return (unscaled << bits) / power_of_ten(scale); }
};

// The functions below compute with binary fixed-point numbers that have this many fraction bits.
unsigned bits_for(int digits) { return static_cast<unsigned>(digits) * 10 / 3 + 56; }

Big fixed_exp(const Big& x, unsigned bits) {
  const unsigned halvings = x == 0 ? 0 : std::max(static_cast<unsigned>(msb(abs(x))) + 9, bits) - bits;
  const Big small = x >> halvings;
  Big sum = Big(1) << bits;
  Big term = sum;
  for (int n = 1; term != 0; ++n) {
    term = (term * small >> bits) / n;
    sum += term;
  }
  for (unsigned i = 0; i < halvings; ++i) sum = sum * sum >> bits;
  return sum;
}

// Each step of Halley's method triples the correct bits.
Big fixed_ln(const BigNumber& number, unsigned bits) {
  const unsigned own = bits + 4 * static_cast<unsigned>(std::max(-number.weight(), 0));
  const Big x = number.fixed(own);
  Big y = Big(std::llround(std::log(number.estimate()) * 0x1p50L)) << (own - 50);
  for (unsigned correct = 50; correct + 24 < bits; correct *= 3) {
    const Big power = fixed_exp(y, own);
    y += ((x - power) << (own + 1)) / (x + power);
  }
  return y >> (own - bits);
}

std::string quotient_text(const Big& a, const Big& b, int scale) {
  return BigNumber{rounded_quotient(a * power_of_ten(scale), b), scale}.text();
}

// The power of ten of the logarithm's first digit.
int logarithm_weight(const BigNumber& x) {
  const BigNumber excess{x.unscaled - power_of_ten(x.scale), x.scale};
  if (abs(excess.unscaled) * 10 <= power_of_ten(x.scale)) return excess.weight();
  return static_cast<int>(std::log10(std::abs(std::log(x.estimate()))));
}

int result_scale(long double weight, int least) {
  const int whole = static_cast<int>(std::clamp<long double>(weight, -2 * kMaxMathDigits, kMaxMathDigits));
  return std::min(std::max(kSignificantDigits - whole, least), kMaxMathDigits);
}

std::string root_text(const BigNumber& x, int scale) {
  return BigNumber{(sqrt(4 * x.unscaled * power_of_ten(2 * scale - x.scale)) + 1) / 2, scale}.text();
}

Result<std::string> square_root(const BigNumber& x, const BigNumber&) {
  if (x.unscaled < 0) return raised("2201F", "cannot take square root of a negative number");
  return root_text(x, result_scale(2 * pgwire::floor_divide(x.weight(), 4) + 1, x.scale));
}

Error no_logarithm() { return raised("2201E", "cannot take logarithm of zero or a negative number"); }

Result<std::string> natural_logarithm(const BigNumber& x, const BigNumber&) {
  if (x.unscaled <= 0) return no_logarithm();
  const int scale = result_scale(logarithm_weight(x), x.scale);
  return quotient_text(fixed_ln(x, bits_for(scale)), Big(1) << bits_for(scale), scale);
}

Result<std::string> logarithm(const BigNumber& base, const BigNumber& x) {
  if (x.unscaled <= 0 || base.unscaled <= 0) return no_logarithm();
  if (base.unscaled == power_of_ten(base.scale)) return raised("22012", "division by zero");
  const int scale = result_scale(logarithm_weight(x) - logarithm_weight(base), std::max(x.scale, base.scale));
  const unsigned bits = bits_for(scale + 2 * std::abs(logarithm_weight(base)) + 4);
  return quotient_text(fixed_ln(x, bits), fixed_ln(base, bits), scale);
}

// `weight` estimates the result's, and `exponent` returns its natural logarithm with the given bits.
Result<std::string> exp_text(long double weight, int scale, int sign, const auto& exponent) {
  if (weight > kMaxMathDigits) return raised("22003", "value overflows numeric format");
  if (weight < -scale - 2) return BigNumber{0, scale}.text();
  const unsigned bits = bits_for(scale + std::max(static_cast<int>(weight), 0) + 2);
  return quotient_text(sign * fixed_exp(exponent(bits), bits), Big(1) << bits, scale);
}

Result<std::string> exponential(const BigNumber& x, const BigNumber&) {
  const long double weight = x.estimate() / std::log(10.0L);
  return exp_text(weight, result_scale(weight, x.scale), 1, [&](unsigned bits) { return x.fixed(bits); });
}

Result<std::string> power(const BigNumber& x, const BigNumber& y) {
  const Big whole = y.unscaled / power_of_ten(y.scale);
  const bool is_whole = y.unscaled % power_of_ten(y.scale) == 0;
  if ((x.unscaled == 0 && y.unscaled < 0) || (x.unscaled < 0 && !is_whole))
    return raised("2201F", "the power is undefined or complex");
  const bool is_int4 = is_whole && whole >= INT32_MIN && whole <= INT32_MAX;
  if (x.unscaled == 0)
    return quotient_text(y.unscaled == 0 ? 1 : 0, 1, result_scale(0, is_int4 ? x.scale : 0));
  const BigNumber base{abs(x.unscaled), x.scale};
  const long double excess = BigNumber{base.unscaled - power_of_ten(x.scale), x.scale}.estimate();
  const long double weight =
      y.estimate() * (excess > -0.5L ? std::log1p(excess) : std::log(base.estimate())) / std::log(10.0L);
  const int scale = is_int4 ? result_scale(0, x.scale) : result_scale(weight, std::max(x.scale, y.scale));
  // Only an exact power can round a half correctly.
  if (is_whole && abs(whole) * (std::abs(x.weight()) + x.scale + 1) <= kMaxMathDigits) {
    const Big above = pow(x.unscaled, abs(whole).convert_to<unsigned>());
    const Big below = power_of_ten(x.scale * abs(whole).convert_to<int>());
    return whole < 0 ? quotient_text(below, above, scale) : quotient_text(above, below, scale);
  }
  const unsigned more = 4 * static_cast<unsigned>(std::max(y.weight(), 0) + 1);
  return exp_text(weight, scale, x.unscaled < 0 && whole % 2 != 0 ? -1 : 1, [&](unsigned bits) {
    return fixed_ln(base, bits + more) * y.unscaled / power_of_ten(y.scale) >> more;
  });
}

double power_limit(double x, double y) {
  return (x < 0 && y != std::floor(y) && !std::isnan(y)) || (x == 0 && y < 0) ? std::nan("") : std::pow(x, y);
}

// With NaN or an infinity as an argument, the result is that of `kLimit`.
template <auto kExact, auto kLimit>
HostResult math_function(HostArguments arguments) {
  const std::string first = STROM_TRY(pgwire::canonical_numeric(*arguments.front()));
  const std::string last = STROM_TRY(pgwire::canonical_numeric(*arguments.back()));
  if (first.back() <= '9' && last.back() <= '9')
    return host_value(STROM_TRY(kExact(STROM_TRY(BigNumber::of(first)), STROM_TRY(BigNumber::of(last)))));
  const double limit = kLimit(std::strtod(first.c_str(), nullptr), std::strtod(last.c_str(), nullptr));
  if (std::isnan(limit) && first != "NaN" && last != "NaN") return raised("2201F", "the result is undefined");
  return host_value(std::isnan(limit) ? "NaN"
                                      : STROM_TRY(pgwire::canonical_numeric(fmt::format("{}", limit + 0))));
}

// The arguments are the aggregate's name, the count, the sum, and the sum of the squares without a point. If
// there is a fifth one, the sum's trailing zeros are not part of the values.
HostResult exact_variance(HostArguments arguments) {
  const Big count = STROM_TRY(BigNumber::of(*arguments[1])).unscaled;
  const BigNumber sum = STROM_TRY(BigNumber::of(*arguments[2]));
  BigNumber spread{count * STROM_TRY(BigNumber::of(*arguments[3])).unscaled - sum.unscaled * sum.unscaled,
                   2 * sum.scale};
  const BigNumber pairs{count * (arguments[0]->ends_with("pop") ? count : count - 1)};
  if (pairs.unscaled <= 0) return std::optional<std::string>();
  if (spread.unscaled <= 0) return host_value("0");
  for (; arguments.size() > 4 && spread.scale > 0 && spread.unscaled % 100 == 0; spread.scale -= 2)
    spread.unscaled /= 100;
  const int scale = quotient_scale(spread.unscaled.str(), spread.scale, pairs.unscaled.str(), 0);
  const BigNumber variance{
      rounded_quotient(spread.unscaled * power_of_ten(scale - spread.scale), pairs.unscaled), scale};
  return host_value(arguments[0]->starts_with("stddev") ? root_text(variance, scale) : variance.text());
}

constexpr HostFunction kMathFunctions[] = {
    {"sqrt", 1, math_function<square_root, [](double x, double) { return std::sqrt(x); }>},
    {"ln", 1, math_function<natural_logarithm, [](double x, double) { return std::log(x); }>},
    {"log", 2, math_function<logarithm, [](double base, double x) { return std::log(x) / std::log(base); }>},
    {"exp", 1, math_function<exponential, [](double x, double) { return std::exp(x); }>},
    {"power", 2, math_function<power, power_limit>},
    {"variance", 4, exact_variance},
};

}  // namespace

std::span<const HostFunction> host_math_functions() { return kMathFunctions; }

}  // namespace strom::sql::postgres
