#include "pgwire/session_zone.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pgwire/sqlstate.h"

namespace strom::pgwire {

namespace {

constexpr int32_t kMaxZoneOffset = 24 * 3600 - 60;

// MSK meant UTC+4 from 2011-03-26 23:00 to 2014-10-25 22:00 UTC.
constexpr int64_t kMskRaised = 1'301'180'400;
constexpr int64_t kMskLowered = 1'414'274'400;

// The offsets are in minutes.
constexpr std::pair<std::string_view, int32_t> kZoneAbbreviations[] = {
    {"z", 0},      {"zulu", 0},    {"ut", 0},      {"utc", 0},    {"gmt", 0},    {"wet", 0},    {"bst", 60},
    {"cet", 60},   {"met", 60},    {"cest", 120},  {"eet", 120},  {"eest", 180}, {"msk", 180},  {"ist", 120},
    {"hkt", 480},  {"jst", 540},   {"kst", 540},   {"aest", 600}, {"aedt", 660}, {"nzst", 720}, {"nzdt", 780},
    {"ast", -240}, {"adt", -180},  {"est", -300},  {"edt", -240}, {"cst", -360}, {"cdt", -300}, {"mst", -420},
    {"mdt", -360}, {"akst", -540}, {"akdt", -480}, {"pst", -480}, {"pdt", -420}, {"hst", -600}};

// Maps the lower-case names of the system's database to their spelling.
const std::map<std::string, std::string>& zone_spellings() {
  static const auto spellings = [] {
    const std::filesystem::path root = "/usr/share/zoneinfo";
    std::map<std::string, std::string> all;
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator entry(root, error), end; !error && entry != end;
         entry.increment(error)) {
      std::string name = entry->path().lexically_relative(root).string();
      // The other entries are tables, aliases of the machine's zone, and copies of the database.
      if (name.front() >= 'A' && name.front() <= 'Z') {
        all.emplace(to_lower(name), name);
      } else {
        entry.disable_recursion_pending();
      }
    }
    return all;
  }();
  return spellings;
}

std::optional<model::TimeZone> database_zone(const std::string& name) {
  static std::mutex mutex;
  static std::map<std::string, model::TimeZone> loaded;
  const std::lock_guard lock(mutex);
  if (const auto found = loaded.find(name); found != loaded.end()) return found->second;
  const Result<model::TimeZone> zone = model::TimeZone::find(name);
  if (!zone.ok()) return std::nullopt;
  return loaded.emplace(name, *zone).first->second;
}

// Returns the seconds east of Greenwich for "[name][+-]h[:mm]".
std::optional<int32_t> posix_offset(std::string_view text) {
  if (text.starts_with('<')) {
    text.remove_prefix(std::min(text.find('>'), text.size() - 1) + 1);
  } else {
    while (!text.empty() && ascii_lower(text.front()) >= 'a' && ascii_lower(text.front()) <= 'z')
      text.remove_prefix(1);
  }
  const int32_t sign = text.starts_with('-') ? 1 : -1;
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  const size_t colon = text.find(':');
  const auto hours = parse_integer<int32_t>(text.substr(0, colon), 0, 23);
  const auto minutes = colon == std::string_view::npos
                           ? std::optional(0)
                           : parse_integer<int32_t>(text.substr(colon + 1), 0, 59);
  if (!hours || !minutes) return std::nullopt;
  return sign * (*hours * 3600 + *minutes * 60);
}

// Returns the seconds for a number of hours that is a whole number of minutes.
std::optional<int32_t> hours_offset(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  double hours = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), hours);
  if (error != std::errc() || end != text.end() || !(std::abs(hours) * 3600 <= kMaxZoneOffset))
    return std::nullopt;
  const auto seconds = static_cast<int32_t>(hours * 3600);
  return seconds % 60 == 0 ? std::optional(seconds) : std::nullopt;
}

}  // namespace

SessionZone SessionZone::fixed(int32_t offset_seconds) {
  const int32_t minutes = std::abs(offset_seconds) / 60;
  const char east = offset_seconds < 0 ? '-' : '+';
  const std::string digits = minutes % 60 == 0 ? fmt::format("{:02}", minutes / 60)
                                               : fmt::format("{:02}:{:02}", minutes / 60, minutes % 60);
  SessionZone zone;
  zone.name_ = fmt::format("<{0}{1}>{2}{1}", east, digits, east == '-' ? '+' : '-');
  if (minutes != 0) zone.icu_name_ = fmt::format("GMT{}{:02}:{:02}", east, minutes / 60, minutes % 60);
  zone.zone_ = model::TimeZone::fixed(offset_seconds);
  return zone;
}

Result<SessionZone> SessionZone::find(std::string_view name) {
  if (equal_ignoring_case(name, "UTC")) return SessionZone();
  if (const auto seconds = hours_offset(name)) return fixed(*seconds);
  const auto spelling = zone_spellings().find(to_lower(name));
  if (spelling != zone_spellings().end()) {
    if (const auto rules = database_zone(spelling->second)) {
      SessionZone zone;
      zone.name_ = zone.icu_name_ = spelling->second;
      zone.zone_ = *rules;
      return zone;
    }
  }
  const auto seconds = equal_ignoring_case(name, "GMT") ? std::optional(0) : posix_offset(name);
  if (seconds && name.size() < 64 && std::ranges::all_of(name, [](char c) { return c > ' ' && c <= 'z'; })) {
    SessionZone zone = fixed(*seconds);
    zone.name_ = to_upper(name);
    return zone;
  }
  return make_error(kInvalidSetting,
                    "time zone \"{}\" not recognized; expected a name such as Europe/Berlin, or a number of "
                    "hours such as -7",
                    excerpt(name, 100));
}

Result<SessionZone> SessionZone::find_in_value(std::string_view name) {
  if (equal_ignoring_case(name, "sgt")) return find("Asia/Singapore");  // Its offset has changed.
  for (const auto& [abbreviation, minutes] : kZoneAbbreviations) {
    if (!equal_ignoring_case(abbreviation, name)) continue;
    SessionZone zone = fixed(minutes * 60);
    zone.is_msk_ = abbreviation == "msk";
    return zone;
  }
  if (!hours_offset(name)) return find(name);
  if (const auto seconds = posix_offset(name)) return fixed(*seconds);
  return make_error(kInvalidSetting, "time zone \"{}\" not recognized", excerpt(name, 100));
}

int32_t SessionZone::offset_at(int64_t epoch_seconds) const {
  if (is_msk_ && epoch_seconds >= kMskRaised && epoch_seconds < kMskLowered) return 4 * 3600;
  // The rules repeat every 400 years, and std::chrono's calendar ends in the year 32767.
  constexpr int64_t kCycle = int64_t{146'097} * 86'400;
  if (epoch_seconds > 2 * kCycle) epoch_seconds = kCycle + epoch_seconds % kCycle;
  return zone_.offset_at(std::max(epoch_seconds, -kCycle));
}

int32_t SessionZone::offset_of_local(int64_t local_seconds) const {
  if (is_msk_) return offset_at(local_seconds - 3 * 3600);
  const int32_t after = offset_at(local_seconds + 86'400);
  return offset_at(local_seconds - after) == after ? after : offset_at(local_seconds - 86'400);
}

}  // namespace strom::pgwire
