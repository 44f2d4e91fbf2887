#include "kafka/group/consumer_subscriptions.h"

#include <algorithm>
#include <utility>

namespace strom::kafka {

namespace {

size_t subscribed_name_bytes(const std::string& name) { return 160 + 2 * name.size(); }

// A partition is in one member's target, in one member's held partitions, and in the group's set of these.
size_t subscribed_partition_bytes(const std::optional<SubscribedTopic>& topic) {
  return topic ? 96 * static_cast<size_t>(topic->partitions) : 0;
}

size_t subscribed_pattern_bytes(const ConsumerPattern& pattern) {
  return 160 + pattern.text.size() + pattern.viewer.size();
}

}  // namespace

size_t topic_list_bytes(const std::vector<std::string>& topics) {
  size_t total = 0;
  for (const std::string& name : topics) total += 32 + name.size();
  return total;
}

ConsumerSubscriptions::ConsumerSubscriptions(const TopicLookup& lookup, const ConsumerMembership& stored)
    : lookup_(lookup) {
  for (const ConsumerMember& member : stored.members) add(member.topics, member.pattern);
  for (const PatternMatches& matches : stored.patterns) {
    if (patterns_.contains(matches.pattern)) set_matches(matches);
  }
  for (const SubscribedTopic& topic : stored.topics) {
    if (const auto name = names_.find(topic.name); name != names_.end()) set_topic(name->second, topic);
  }
}

void ConsumerSubscriptions::add_names(const std::vector<std::string>& topics) {
  for (const std::string& name : topics) {
    if (names_[name].users++ == 0) bytes_ += subscribed_name_bytes(name);
  }
}

void ConsumerSubscriptions::remove_names(const std::vector<std::string>& topics) {
  for (const std::string& name : topics) {
    Name& entry = names_.at(name);
    if (--entry.users > 0) continue;
    bytes_ -= subscribed_name_bytes(name) + subscribed_partition_bytes(entry.topic);
    names_.erase(name);
  }
}

void ConsumerSubscriptions::set_topic(Name& name, std::optional<SubscribedTopic> topic) {
  bytes_ = bytes_ - subscribed_partition_bytes(name.topic) + subscribed_partition_bytes(topic);
  name.topic = std::move(topic);
}

void ConsumerSubscriptions::add(const std::vector<std::string>& topics, const ConsumerPattern& pattern) {
  add_names(topics);
  if (!pattern.text.empty() && patterns_[pattern].users++ == 0) bytes_ += subscribed_pattern_bytes(pattern);
}

void ConsumerSubscriptions::remove(const std::vector<std::string>& topics, const ConsumerPattern& pattern) {
  remove_names(topics);
  if (pattern.text.empty() || --patterns_.at(pattern).users > 0) return;
  set_matches({pattern});
  bytes_ -= subscribed_pattern_bytes(pattern);
  patterns_.erase(pattern);
}

bool ConsumerSubscriptions::has_matches(const PatternMatches& matches) const {
  const auto found = patterns_.find(matches.pattern);
  return found != patterns_.end() && found->second.topics == matches.topics;
}

bool ConsumerSubscriptions::set_matches(const PatternMatches& matches) {
  if (has_matches(matches)) return false;
  std::vector<std::string>& topics = patterns_.at(matches.pattern).topics;
  add_names(matches.topics);
  remove_names(topics);
  bytes_ = bytes_ - topic_list_bytes(topics) + topic_list_bytes(matches.topics);
  topics = matches.topics;
  return true;
}

bool ConsumerSubscriptions::refresh() {
  bool has_changed = false;
  for (auto& [name, entry] : names_) {
    std::optional<SubscribedTopic> topic = lookup_(name);
    has_changed = has_changed || topic != entry.topic;
    set_topic(entry, std::move(topic));
  }
  return has_changed;
}

bool ConsumerSubscriptions::take_match_turn(const ConsumerPattern& pattern, Millis now, Millis interval) {
  Millis& next = patterns_.at(pattern).next_match;
  if (now < next) return false;
  next = now + interval;
  return true;
}

std::vector<model::TableId> ConsumerSubscriptions::tables_of(const ConsumerMember& member) const {
  std::vector<model::TableId> tables;
  const auto add_tables = [&](const std::vector<std::string>& topics) {
    for (const std::string& name : topics) {
      if (const auto& topic = names_.at(name).topic) tables.push_back(topic->table);
    }
  };
  add_tables(member.topics);
  if (!member.pattern.text.empty()) add_tables(patterns_.at(member.pattern).topics);
  std::ranges::sort(tables);
  tables.erase(std::unique(tables.begin(), tables.end()), tables.end());
  return tables;
}

std::vector<model::TableId> ConsumerSubscriptions::hidden_tables(const ConsumerMember& member,
                                                                 const TableFilter& may_see) const {
  std::vector<model::TableId> hidden;
  if (!may_see) return hidden;
  const auto add_hidden = [&](const std::vector<std::string>& topics) {
    for (const std::string& name : topics) {
      const auto& topic = names_.at(name).topic;
      if (topic && topic->is_table && !may_see(name)) hidden.push_back(topic->table);
    }
  };
  add_hidden(member.topics);
  // A table can take the name of a topic that a pattern has matched.
  if (!member.pattern.text.empty()) add_hidden(patterns_.at(member.pattern).topics);
  std::ranges::sort(hidden);
  return hidden;
}

std::set<std::string> ConsumerSubscriptions::names() const {
  std::set<std::string> all;
  for (const auto& [name, entry] : names_) all.insert(all.end(), name);
  return all;
}

std::vector<SubscribedTopic> ConsumerSubscriptions::topics() const {
  std::vector<SubscribedTopic> all;
  for (const auto& [name, entry] : names_) {
    if (entry.topic) all.push_back(*entry.topic);
  }
  return all;
}

std::vector<PatternMatches> ConsumerSubscriptions::patterns() const {
  std::vector<PatternMatches> all;
  all.reserve(patterns_.size());
  for (const auto& [pattern, entry] : patterns_) all.push_back({pattern, entry.topics});
  return all;
}

size_t ConsumerSubscriptions::growth(const std::vector<std::string>& topics,
                                     const PatternMatches* matches) const {
  size_t total = 0;
  const auto count_new_names = [&](const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      if (!names_.contains(name))
        total += subscribed_name_bytes(name) + subscribed_partition_bytes(lookup_(name));
    }
  };
  count_new_names(topics);
  if (matches == nullptr) return total;
  count_new_names(matches->topics);
  const size_t listed = topic_list_bytes(matches->topics);
  const auto known = patterns_.find(matches->pattern);
  if (known == patterns_.end()) return total + listed + subscribed_pattern_bytes(matches->pattern);
  return total + listed - std::min(listed, topic_list_bytes(known->second.topics));
}

}  // namespace strom::kafka
