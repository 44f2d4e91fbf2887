#include "kafka/group/assignors.h"

#include <algorithm>
#include <map>
#include <queue>
#include <set>

namespace strom::kafka {

namespace {

struct AssignedTopicState {
  std::vector<bool> is_taken;       // by partition
  std::vector<size_t> subscribers;  // positions of members, in ascending order
};
using AssignedTopicStates = std::map<model::TableId, AssignedTopicState>;
// A member's number of partitions, and its position.
using MemberLoad = std::pair<size_t, size_t>;

void assign_ranges(const AssignedTopicStates& topics, std::span<AssignedMember> members) {
  for (AssignedMember& member : members) member.partitions.clear();
  for (const auto& [table, topic] : topics) {
    int32_t next = 0;
    const size_t count = topic.subscribers.size();
    for (size_t rank = 0; rank < count; ++rank) {
      const size_t share = topic.is_taken.size() / count + (rank < topic.is_taken.size() % count ? 1 : 0);
      for (size_t i = 0; i < share; ++i)
        members[topic.subscribers[rank]].partitions.push_back({table, next++});
    }
  }
}

// Also orders each member's partitions so that it gives up its topics evenly, from the back.
void keep_valid_partitions(AssignedTopicStates& topics, std::span<AssignedMember> members) {
  for (AssignedMember& member : members) {
    std::erase_if(member.partitions, [&](const ConsumerPartition& partition) {
      return !std::ranges::binary_search(member.topics, partition.table) ||
             static_cast<size_t>(partition.index) >= topics.at(partition.table).is_taken.size();
    });
    for (const ConsumerPartition& partition : member.partitions)
      topics.at(partition.table).is_taken[static_cast<size_t>(partition.index)] = true;
    std::ranges::sort(member.partitions, {},
                      [](const ConsumerPartition& one) { return std::pair(one.index, one.table); });
  }
}

// Topics with few subscribers come first, because the others can still even out the loads.
void assign_free_partitions(const AssignedTopicStates& topics, std::span<AssignedMember> members) {
  std::set<std::pair<size_t, model::TableId>> order;
  for (const auto& [table, topic] : topics) {
    if (!topic.subscribers.empty() && std::ranges::count(topic.is_taken, false) > 0)
      order.emplace(topic.subscribers.size(), table);
  }
  for (const auto& [count, table] : order) {
    const AssignedTopicState& topic = topics.at(table);
    std::priority_queue<MemberLoad, std::vector<MemberLoad>, std::greater<>> lightest;
    for (const size_t member : topic.subscribers) lightest.emplace(members[member].partitions.size(), member);
    for (size_t index = 0; index < topic.is_taken.size(); ++index) {
      if (topic.is_taken[index]) continue;
      const auto [load, member] = lightest.top();
      lightest.pop();
      members[member].partitions.push_back({table, static_cast<int32_t>(index)});
      lightest.emplace(load + 1, member);
    }
  }
}

// Moves one partition to the lightest member that may take it, and returns that member's former load.
std::optional<MemberLoad> move_one_partition(AssignedMember& donor, const std::set<MemberLoad>& loads,
                                             std::span<AssignedMember> members) {
  for (const MemberLoad& load : loads) {
    if (load.first + 2 > donor.partitions.size()) break;
    AssignedMember& receiver = members[load.second];
    for (size_t i = donor.partitions.size(); i-- > 0;) {
      if (!std::ranges::binary_search(receiver.topics, donor.partitions[i].table)) continue;
      receiver.partitions.push_back(donor.partitions[i]);
      donor.partitions.erase(donor.partitions.begin() + static_cast<ptrdiff_t>(i));
      return load;
    }
  }
  return std::nullopt;
}

// Each move lowers the sum of the squared loads, so this ends. Returns whether it moved a partition.
bool balance_partitions(std::span<AssignedMember> members) {
  std::set<MemberLoad> loads;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!members[i].topics.empty()) loads.emplace(members[i].partitions.size(), i);
  }
  bool has_moved = false;
  for (std::set<MemberLoad> donors = loads; !donors.empty();) {
    const MemberLoad donor = donors.extract(std::prev(donors.end())).value();
    const std::optional<MemberLoad> receiver = move_one_partition(members[donor.second], loads, members);
    if (!receiver) continue;
    has_moved = true;
    loads.erase(donor);
    for (std::set<MemberLoad>* set : {&loads, &donors}) {
      set->erase(*receiver);
      set->emplace(receiver->first + 1, receiver->second);
      set->emplace(donor.first - 1, donor.second);
    }
  }
  return has_moved;
}

}  // namespace

std::string_view to_string(Assignor assignor) { return assignor == Assignor::kRange ? "range" : "uniform"; }

std::optional<Assignor> parse_assignor(std::string_view name) {
  for (const Assignor assignor : {Assignor::kUniform, Assignor::kRange}) {
    if (name == to_string(assignor)) return assignor;
  }
  return std::nullopt;
}

void assign_partitions(Assignor assignor, std::span<const SubscribedTopic> topics,
                       std::span<AssignedMember> members) {
  AssignedTopicStates states;
  for (const SubscribedTopic& topic : topics)
    states[topic.table].is_taken.resize(static_cast<size_t>(topic.partitions));
  for (size_t i = 0; i < members.size(); ++i) {
    for (const model::TableId table : members[i].topics) states.at(table).subscribers.push_back(i);
  }
  if (assignor == Assignor::kRange) return assign_ranges(states, members);
  keep_valid_partitions(states, members);
  assign_free_partitions(states, members);
  for (bool has_moved = true; has_moved;) has_moved = balance_partitions(members);
  for (AssignedMember& member : members) std::ranges::sort(member.partitions);
}

}  // namespace strom::kafka
