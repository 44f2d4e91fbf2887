// SessionZone: the value of the setting TimeZone. Values only, any thread. find() reads the system's tzdata
// the first time that it sees a name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/time_zone.h"

namespace strom::pgwire {

class SessionZone {
 public:
  SessionZone() = default;  // UTC

  // Accepts what PostgreSQL's SET does: a name of the tz database in any case, a number of hours east of
  // Greenwich ("-7", "5.5"), or a POSIX zone, which counts west ("GMT-05:30", "+03:00", "<+02>-02"). Fails
  // with kInvalidSetting for anything else, and for a POSIX zone with rules for daylight saving.
  static Result<SessionZone> find(std::string_view name);
  // A zone within a value or after AT TIME ZONE. There, abbreviations such as CET and PDT are fixed offsets,
  // and a plain number counts west.
  static Result<SessionZone> find_in_value(std::string_view name);
  static SessionZone fixed(int32_t offset_seconds);

  // What SHOW and ParameterStatus report. find() accepts it.
  const std::string& name() const { return name_; }
  // The name under which ICU knows the zone.
  const std::string& icu_name() const { return icu_name_; }

  // Whether it is the abbreviation MSK, whose offset has changed. ICU's name then has today's offset.
  bool is_msk() const { return is_msk_; }

  // The seconds to add to UTC at that instant.
  int32_t offset_at(int64_t epoch_seconds) const;
  // The offset of a wall-clock time. As in PostgreSQL, a skipped time has the offset from before the change,
  // and a repeated time has the one from after it.
  int32_t offset_of_local(int64_t local_seconds) const;

 private:
  std::string name_ = "UTC";
  std::string icu_name_ = "UTC";
  model::TimeZone zone_;
  bool is_msk_ = false;
};

}  // namespace strom::pgwire
