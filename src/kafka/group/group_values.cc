#include "kafka/group/group_values.h"

#include <algorithm>

#include "base/display_text.h"
#include "model/names.h"

namespace strom::kafka {

bool is_valid_group_name(std::string_view name) {
  return !name.empty() && name.size() <= kMaxGroupNameBytes && is_utf8(name);
}

bool is_valid_group_id(std::string_view id) { return id.size() <= kMaxGroupIdBytes && is_utf8(id); }

std::string_view to_string(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparingRebalance:
      return "PreparingRebalance";
    case GroupState::kCompletingRebalance:
      return "CompletingRebalance";
    case GroupState::kAssigning:
      return "Assigning";
    case GroupState::kReconciling:
      return "Reconciling";
    case GroupState::kStable:
      break;
  }
  return "Stable";
}

std::optional<GroupState> parse_group_state(std::string_view name) {
  using enum GroupState;
  for (const GroupState state :
       {kEmpty, kPreparingRebalance, kCompletingRebalance, kStable, kAssigning, kReconciling}) {
    if (model::equal_ignoring_case(name, to_string(state))) return state;
  }
  return std::nullopt;
}

const Buffer* GroupMember::metadata(std::string_view protocol) const {
  const auto found = std::ranges::find(protocols, protocol, &GroupProtocol::name);
  return found == protocols.end() ? nullptr : &found->metadata;
}

size_t GroupMember::bytes() const {
  // The constants cover the structures, the map's node and the allocator's headers.
  size_t total = 448 + 2 * id.size() + (instance_id ? instance_id->size() : 0) + client_id.size() +
                 client_host.size() + assignment.size();
  for (const GroupProtocol& protocol : protocols)
    total += 96 + protocol.name.size() + protocol.metadata.size();
  return total;
}

}  // namespace strom::kafka
