// Passes, in which a database pipeline compares a table with its source and may repair it: how one is
// requested, how far it is, and what it found. Values only; any thread. Format: docs/formats/pipelines.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"

namespace strom::model {

// One `strom ingest verify`.
struct VerifyRequest {
  int64_t number = 0;  // It grows with each request, not always by one; 0 means none.
  bool full_speed = false;
  friend bool operator==(const VerifyRequest&, const VerifyRequest&) = default;
};

struct VerifyRequests {
  int64_t last = 0;                                  // the highest number
  VerifyRequest all = {};                            // the last request for all tables
  std::map<std::string, VerifyRequest> tables = {};  // later requests, by target table

  // Returns the last request that covers this target table.
  VerifyRequest of(const std::string& table) const {
    const auto found = tables.find(table);
    return found == tables.end() ? all : found->second;
  }
  std::string to_json() const;
  static Result<VerifyRequests> parse_json(std::string_view text);
  friend bool operator==(const VerifyRequests&, const VerifyRequests&) = default;
};

// The values of PassProgress::step. Readers accept others.
namespace pass_step {
inline constexpr std::string_view kQueued = "queued";
inline constexpr std::string_view kCounting = "counting";  // the target's keys that the source lacks
inline constexpr std::string_view kComparing = "comparing";
inline constexpr std::string_view kDeleting = "deleting";
}  // namespace pass_step

struct PassProgress {
  std::string step;
  bool repairs = false;  // Otherwise it only compares.
  int64_t rows = 0;      // read in this step, of about IngestTableReport::estimated_rows
  friend bool operator==(const PassProgress&, const PassProgress&) = default;
};

struct PassFindings {
  Timestamp time = {};    // of the end of the pass
  int64_t request = 0;    // the VerifyRequest::number that the pass answers, or 0
  bool repaired = false;  // The differences were written.
  int64_t compared = 0;   // rows of the source
  int64_t missing = 0;    // rows that only the source has
  int64_t different = 0;
  int64_t extra = 0;  // rows that only the target has
  int64_t kept = 0;   // rows that only the target has under --on-truncate keep; they are not in `extra`
  std::string skipped = {};  // why the table cannot be compared, such as "it is append-only"

  bool equal() const { return missing == 0 && different == 0 && extra == 0; }
  friend bool operator==(const PassFindings&, const PassFindings&) = default;
};
// Returns text such as "2 rows missing, 0 different, 1 extra".
std::string to_string(const PassFindings& findings);

}  // namespace strom::model
