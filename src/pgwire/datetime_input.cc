// The input of dates, times and timestamps for datetime.h.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <vector>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/values.h"

namespace strom::pgwire {

namespace {

constexpr size_t kMaxDatetimeText = 200;

// Collects the fields of a date and time, in whichever order they come.
class DatetimeFields {
 public:
  DatetimeFields(std::string_view text, std::string_view type)
      : text_(text), type_(type), lower_(to_lower(trim(text.substr(0, kMaxDatetimeText)))), rest_(lower_) {}

  // Returns 1 for infinity, -1 for -infinity, and otherwise 0.
  int infinite_sign() const { return lower_ == "infinity" ? 1 : lower_ == "-infinity" ? -1 : 0; }

  Status read() {
    if (text_.size() > kMaxDatetimeText) return invalid();
    if (lower_ == "epoch") rest_ = "1970-01-01 z";
    while (!rest_.empty()) {
      if (take(' ') || take(',') || take('\t')) continue;
      const char next = rest_.front();
      if (!(is_digit(next) ? read_number() : next == '+' || next == '-' ? read_offset() : read_word()))
        return invalid();
    }
    if (half_day_ && (!clock_ || *clock_ >= 13 * kHourMicros)) return overflow();
    if (half_day_) clock_ = *clock_ % (12 * kHourMicros) + *half_day_ * 12 * kHourMicros;
    return out_of_range_ || clock_.value_or(0) > kDayMicros ? Status(overflow()) : Status();
  }

  Result<int64_t> days() const {
    if (numbers_.size() != (month_ ? 2U : 3U)) return invalid();
    const bool year_first = numbers_[0].size() > 2;
    const std::string_view year = year_first ? numbers_.front() : numbers_.back();
    const auto number = [](std::string_view digits) { return parse_integer<int32_t>(digits).value_or(0); };
    CivilDate date{number(year), month_ ? *month_ : number(numbers_[year_first ? 1 : 0]),
                   number(numbers_[numbers_.size() - (year_first ? 1 : 2)])};
    if (year.size() <= 2 && !before_christ_) date.year += date.year < 70 ? 2000 : 1900;
    if (date.year == 0) return overflow();
    if (before_christ_) date.year = 1 - date.year;
    if (!is_valid(date) || days_of(date) < kFirstDay || days_of(date) > kLastDay) return overflow();
    return days_of(date);
  }

  const std::optional<int64_t>& clock() const { return clock_; }
  const std::optional<SessionZone>& zone() const { return zone_; }

  Error invalid() const {
    return make_error(kInvalidDatetime, "invalid input syntax for type {}: \"{}\"", type_,
                      excerpt(text_, 100));
  }
  Error overflow() const {
    return make_error(kDatetimeOverflow, "date/time field value out of range: \"{}\"", excerpt(text_, 100));
  }

 private:
  static bool is_digit(char c) { return c >= '0' && c <= '9'; }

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
  std::string_view take_digits() { return take_any_of("0123456789"); }

  // Within a date, a separator is followed by another part of it.
  void skip_date_separator() {
    if (numbers_.size() + (month_ ? 1 : 0) < 3 && !take('-') && !take('/')) take('.');
  }

  bool set_clock(std::string_view hours, std::string_view minutes, std::string_view seconds) {
    const auto hour = parse_integer<int32_t>(hours);
    const auto minute = parse_integer<int32_t>(minutes);
    const auto second = parse_integer<int32_t>(seconds);
    if (clock_ || !hour || !minute || !second) return false;
    out_of_range_ = *hour > 24 || *minute > 59 || *second > 60;
    clock_ = out_of_range_ ? 0 : *hour * kHourMicros + *minute * kMinuteMicros + *second * kSecondMicros;
    if (!take('.')) return true;
    const std::string digits = fmt::format("0.{}0", take_digits());
    double fraction = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), fraction);
    *clock_ += std::llrint(fraction * 1e6);
    return true;
  }

  bool read_number() {
    const std::string_view digits = take_digits();
    if (take(':')) {
      const std::string_view minutes = take_digits();
      if (rest_.starts_with('.')) return set_clock("0", digits, minutes);
      return set_clock(digits, minutes, take(':') ? take_digits() : "0");
    }
    const bool is_compact = !rest_.starts_with('-') || !numbers_.empty();
    if (is_compact && (numbers_.size() == 3 || type_ == "time") && (digits.size() == 4 || digits.size() == 6))
      return set_clock(digits.substr(0, 2), digits.substr(2, 2), digits.size() == 6 ? digits.substr(4) : "0");
    if (is_compact && numbers_.empty() && digits.size() == 8) {
      numbers_ = {digits.substr(0, 4), digits.substr(4, 2), digits.substr(6)};
      return true;
    }
    numbers_.push_back(digits);
    skip_date_separator();
    return numbers_.size() <= 3;
  }

  bool read_offset() {
    const int32_t sign = rest_.front() == '-' ? -1 : 1;
    rest_.remove_prefix(1);
    std::string_view hours = take_digits();
    std::string_view minutes = "0";
    if (take(':')) {
      minutes = take_digits();
    } else if (hours.size() > 2) {
      minutes = hours.substr(hours.size() - 2);
      hours.remove_suffix(2);
    }
    const auto hour = parse_integer<int32_t>(hours, 0, 15);
    const auto minute = parse_integer<int32_t>(minutes, 0, 59);
    const auto second = parse_integer<int32_t>(take(':') ? take_digits() : "0", 0, 59);
    if (zone_ || !hour || !minute || !second) return false;
    zone_ = SessionZone::fixed(sign * (*hour * 3600 + *minute * 60 + *second));
    return true;
  }

  bool read_word() {
    const char* begin = rest_.data();
    const std::string_view word = take_any_of("abcdefghijklmnopqrstuvwxyz");
    const auto names = [&](std::string_view name) {
      return equal_ignoring_case(word, name) || equal_ignoring_case(word, name.substr(0, 3));
    };
    if (word.empty()) return false;
    if (const auto* month = std::ranges::find_if(kMonthNames, names); month != kMonthNames.end() && !month_) {
      month_ = month - kMonthNames.begin() + 1;
      skip_date_separator();
    } else if (word == "am" || word == "pm") {
      half_day_ = word == "pm" ? 1 : 0;
    } else if (word == "bc") {
      before_christ_ = true;
    } else if (word != "t" && word != "ad" && std::ranges::none_of(kWeekdayNames, names)) {
      take_any_of("abcdefghijklmnopqrstuvwxyz0123456789/_+-:");
      // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the pointers are the ends of a range.
      auto zone = SessionZone::find_in_value({begin, rest_.data()});
      if (zone_ || !zone.ok()) return false;
      zone_ = *std::move(zone);
    }
    return true;
  }

  const std::string_view text_;
  const std::string_view type_;
  const std::string lower_;
  std::string_view rest_;
  std::vector<std::string_view> numbers_;  // the parts of the date, as they come
  std::optional<int64_t> month_;           // if it was given by name
  std::optional<int64_t> clock_;
  std::optional<int64_t> half_day_;
  std::optional<SessionZone> zone_;
  bool before_christ_ = false;
  bool out_of_range_ = false;
};

}  // namespace

Result<int32_t> parse_date(std::string_view text) {
  DatetimeFields fields(text, "date");
  if (fields.infinite_sign() != 0) return fields.infinite_sign() * kInfiniteDate;
  STROM_TRY(fields.read());
  return static_cast<int32_t>(STROM_TRY(fields.days()));
}

Result<ZonedTime> parse_time(std::string_view text, const SessionZone& zone) {
  DatetimeFields fields(text, "time");
  STROM_TRY(fields.read());
  if (!fields.clock()) return fields.invalid();
  const Result<int64_t> days = fields.days();
  const int64_t seconds = (days.ok() ? *days : kEpochDays) * 86'400 + *fields.clock() / kSecondMicros;
  return ZonedTime{*fields.clock(), fields.zone().value_or(zone).offset_of_local(seconds)};
}

Result<int64_t> parse_timestamp(std::string_view text, const SessionZone* zone) {
  DatetimeFields fields(text, zone != nullptr ? "timestamp with time zone" : "timestamp");
  if (fields.infinite_sign() != 0) return fields.infinite_sign() * kInfiniteTime;
  STROM_TRY(fields.read());
  const int64_t days = STROM_TRY(fields.days());
  if (days > kLastTimestampDay) return fields.overflow();
  const int64_t local = days * kDayMicros + fields.clock().value_or(0);
  if (zone == nullptr) return local;
  if (fields.zone()) zone = &*fields.zone();
  return local - zone->offset_of_local(floor_divide(local, kSecondMicros)) * kSecondMicros;
}

}  // namespace strom::pgwire
