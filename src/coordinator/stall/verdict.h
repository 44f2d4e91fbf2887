// Stall: the verdict on a tablet server that holds its session but makes no progress. Plain values, which are
// never stored. See docs/decisions/0085-stalled-servers.md. Upstream has no counterpart.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "model/server_registration.h"

namespace strom::coordinator {

enum class StallCause : uint8_t {
  kDisk,         // No write or fsync completes.
  kSpace,        // A disk is above its write limit.
  kStore,        // No write-ahead object commits.
  kSilent,       // The server does not answer the coordinator.
  kUnreachable,  // The server answers no other tablet server.
};

// Returns the name that PbStallPoll.verdict uses.
constexpr std::string_view stall_cause_name(StallCause cause) {
  constexpr std::array kNames = {"disk", "space", "store", "silent", "unreachable"};
  return kNames[static_cast<size_t>(cause)];
}

struct Stall {
  model::Incarnation incarnation = model::kNoIncarnation;
  std::map<StallCause, std::string> reasons = {};  // The texts are for operators.
  // These healthy servers may take over. Both sets are empty unless a finding has lasted for the timeout.
  std::set<model::ServerId> successors = {};
  std::set<model::ServerId> diskless_successors = {};
  bool silent = false;      // The server gets no control requests until it answers again.
  bool recovering = false;  // The server passes its probes, but has not done so for long enough.

  bool covers_replicated_tables() const { return reasons.size() > reasons.count(StallCause::kStore); }
  friend bool operator==(const Stall&, const Stall&) = default;
};
using Stalls = std::map<model::ServerId, Stall>;

}  // namespace strom::coordinator
