// The input of intervals for datetime.h.
#include <charconv>
#include <cmath>
#include <optional>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/sqlstate.h"

namespace strom::pgwire {

namespace {

// Only one of the three sizes is set.
struct IntervalUnit {
  std::string_view names;
  int64_t months = 0;
  int64_t days = 0;
  int64_t micros = 0;
};

constexpr IntervalUnit kIntervalUnits[] = {
    {" mil mils millennium millennia millenniums ", 12'000},
    {" c cent century centuries ", 1200},
    {" dec decs decade decades ", 120},
    {" y yr yrs year years ", 12},
    {" mon mons month months ", 1},
    {" w week weeks ", 0, 7},
    {" d day days ", 0, 1},
    {" h hr hrs hour hours ", 0, 0, kHourMicros},
    {" m min mins minute minutes ", 0, 0, kMinuteMicros},
    {" s sec secs second seconds ", 0, 0, kSecondMicros},
    {" ms msec msecs msecond mseconds millisecond milliseconds ", 0, 0, 1000},
    {" us usec usecs usecond useconds microsecond microseconds ", 0, 0, 1},
};

class IntervalReader {
 public:
  explicit IntervalReader(std::string_view text) : rest_(text) {}

  bool read() {
    if (take('p')) return read_iso();
    take('@');
    bool any = false;
    for (skip_blanks(); !rest_.empty(); skip_blanks(), any = true) {
      if (rest_ == "ago" && any) {
        months_ = -months_;
        days_ = -days_;
        micros_ = -micros_;
        return true;
      }
      if (!read_part()) return false;
    }
    return any;
  }

  std::optional<Interval> interval() const {
    const Interval sum{static_cast<int32_t>(months_), static_cast<int32_t>(days_),
                       static_cast<int64_t>(micros_)};
    if (sum.months != months_ || sum.days != days_ || sum.micros != micros_) return std::nullopt;
    return sum;
  }

 private:
  // Both parts have the sign.
  struct Quantity {
    int64_t whole = 0;
    double fraction = 0;
    int sign = 1;
  };

  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  std::string_view take_any_of(std::string_view characters) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_not_of(characters));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void skip_blanks() { take_any_of(" \t,"); }

  std::optional<Quantity> take_digits(int sign) {
    const std::string_view digits = take_any_of("0123456789");
    const std::string fraction = take('.') ? fmt::format("0.{}0", take_any_of("0123456789")) : "";
    const auto whole =
        digits.empty() && !fraction.empty() ? std::optional<int64_t>(0) : parse_integer(digits);
    if (!whole) return std::nullopt;
    Quantity quantity{sign * *whole, 0, sign};
    std::from_chars(fraction.data(), fraction.data() + fraction.size(), quantity.fraction);
    quantity.fraction *= sign;
    return quantity;
  }

  std::optional<Quantity> take_quantity() {
    const int sign = take('-') ? -1 : 1;
    if (sign > 0) take('+');
    skip_blanks();
    return take_digits(sign);
  }

  // A fraction spills into the next smaller field, but that of a year only into months.
  bool add(Quantity quantity, std::string_view name) {
    for (const IntervalUnit& unit : kIntervalUnits) {
      if (!unit.names.contains(fmt::format(" {} ", name))) continue;
      months_ += __int128{quantity.whole} * unit.months;
      days_ += __int128{quantity.whole} * unit.days;
      micros_ += __int128{quantity.whole} * unit.micros;
      if (unit.months > 1) months_ += std::llrint(quantity.fraction * static_cast<double>(unit.months));
      const double days = quantity.fraction * static_cast<double>(unit.months == 1 ? 30 : unit.days);
      days_ += static_cast<int64_t>(days);
      micros_ += std::llrint((days - std::trunc(days)) * static_cast<double>(kDayMicros) +
                             quantity.fraction * static_cast<double>(unit.micros));
      return true;
    }
    return false;
  }

  bool read_clock(Quantity first) {
    const auto second = take_digits(first.sign);
    if (!second || first.fraction != 0 || std::abs(second->whole) > 59) return false;
    if (second->fraction != 0) return add(first, "m") && add(*second, "s");
    const auto third = take(':') ? take_digits(first.sign) : Quantity();
    return third && std::abs(third->whole) <= 60 && add(first, "h") && add(*second, "m") && add(*third, "s");
  }

  bool read_part() {
    const auto quantity = take_quantity();
    if (!quantity) return false;
    if (take(':')) return read_clock(*quantity);
    if (take('-')) {
      const auto months = take_digits(quantity->sign);
      return months && std::abs(months->whole) < 12 && add(*quantity, "y") && add(*months, "mon");
    }
    skip_blanks();
    const std::string_view unit = take_any_of("abcdefghijklmnopqrstuvwxyz");
    if (!unit.empty()) return add(*quantity, unit);
    // A number without a unit counts days before a time, and seconds at the end.
    return rest_.empty() ? add(*quantity, "s")
                         : rest_.substr(0, rest_.find(' ')).contains(':') && add(*quantity, "d");
  }

  bool read_iso() {
    bool in_time = false;
    if (rest_.empty()) return false;
    while (!rest_.empty()) {
      if (!in_time && take('t')) {
        in_time = true;
        continue;
      }
      const auto quantity = take_quantity();
      if (!quantity || rest_.empty() || !std::string_view(in_time ? "hms" : "ymwd").contains(rest_.front()))
        return false;
      add(*quantity, !in_time && rest_.front() == 'm' ? "mon" : rest_.substr(0, 1));
      rest_.remove_prefix(1);
    }
    return true;
  }

  std::string_view rest_;
  __int128 months_ = 0;
  __int128 days_ = 0;
  __int128 micros_ = 0;
};

}  // namespace

Result<Interval> parse_interval(std::string_view text) {
  constexpr size_t kMaxLength = 300;
  const std::string lower = to_lower(trim(text.substr(0, kMaxLength)));
  IntervalReader reader(lower);
  if (text.size() > kMaxLength || !reader.read())
    return make_error(kInvalidDatetime, "invalid input syntax for type interval: \"{}\"", excerpt(text, 100));
  if (const auto interval = reader.interval()) return *interval;
  return make_error(kDatetimeOverflow, "interval field value out of range: \"{}\"", excerpt(text, 100));
}

}  // namespace strom::pgwire
