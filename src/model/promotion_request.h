// The requests that change who writes the target of a mirror, and their results. Values only; any thread.
// Format: docs/formats/pipelines.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/mirror_promotion.h"
#include "model/table_path.h"

namespace strom::model {

// A client repeats it until the result is confirmed. The coordinator withdraws a request that is not
// repeated.
struct PromotionRequest {
  std::string pipeline;
  std::string pipeline_id = {};           // empty in the first request, and then that of the result
  std::vector<std::string> targets = {};  // source or target names
  bool all = false;
  bool force = false;
  bool accept_late = false;  // It promotes nothing, and ends the reports of the late records seen so far.
  bool withdraw = false;

  std::string to_json() const;
  static Result<PromotionRequest> parse_json(std::string_view text);
  friend bool operator==(const PromotionRequest&, const PromotionRequest&) = default;
};

// The values of TargetOutcome::state.
namespace promotion_state {
inline constexpr std::string_view kWaiting = "waiting";
inline constexpr std::string_view kPrepared = "prepared";  // It waits only for the other targets.
inline constexpr std::string_view kFailing = "failing";    // after an error that may pass
inline constexpr std::string_view kRefused = "refused";
inline constexpr std::string_view kPromoted = "promoted";
}  // namespace promotion_state

struct TargetOutcome {
  std::string source;
  std::string table;
  std::string state = std::string(promotion_state::kWaiting);
  std::string reason = {};
  std::optional<Promotion> promotion = {};
  friend bool operator==(const TargetOutcome&, const TargetOutcome&) = default;
};

struct PromotionResult {
  std::string pipeline_id;
  bool topics = false;
  std::vector<TargetOutcome> targets = {};
  bool confirmed = false;  // All are promoted, and every live server knows.

  std::string to_json() const;
  static Result<PromotionResult> parse_json(std::string_view text);
  friend bool operator==(const PromotionResult&, const PromotionResult&) = default;
};

// What a worker asks for one of its targets. See ingest/topic_mirror/targets.h.
struct TargetChange {
  enum class Action : uint8_t { kClaim, kRelease, kDrop };  // The numbers are sent in requests.
  std::string pipeline;
  std::string worker;
  Action action = Action::kClaim;
  TablePath path = {};
  TableId table_id = {};
};

}  // namespace strom::model
