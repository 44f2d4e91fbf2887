// ConsumerSubscriptions: the topics to which the members of one consumer group subscribe, by name or by
// pattern, with the tables and sizes that they had at the last look. Pure; any one thread.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "kafka/group/consumer_values.h"

namespace strom::kafka {

// Returns the topic that has this name now, if there is one. No two names have the same table.
using TopicLookup = std::function<std::optional<SubscribedTopic>(const std::string& name)>;

// Returns whether a member may know of the ordinary table with this name.
using TableFilter = std::function<bool(const std::string& name)>;

class ConsumerSubscriptions {
 public:
  // `lookup` outlives it. It is not called here.
  ConsumerSubscriptions(const TopicLookup& lookup, const ConsumerMembership& stored);

  // A new name has no topic until the next refresh(), and a new pattern none until set_matches().
  void add(const std::vector<std::string>& topics, const ConsumerPattern& pattern);
  void remove(const std::vector<std::string>& topics, const ConsumerPattern& pattern);
  // Both return whether anything has changed. The pattern must have been added.
  bool set_matches(const PatternMatches& matches);
  bool refresh();
  bool has_matches(const PatternMatches& matches) const;
  // Returns true at most once per `interval` for each pattern.
  bool take_match_turn(const ConsumerPattern& pattern, Millis now, Millis interval);

  // Returns the tables to which a member subscribes, sorted and without duplicates.
  std::vector<model::TableId> tables_of(const ConsumerMember& member) const;
  // Returns those of them that are ordinary tables and do not pass the filter, sorted. An empty filter passes
  // all.
  std::vector<model::TableId> hidden_tables(const ConsumerMember& member, const TableFilter& may_see) const;
  std::set<std::string> names() const;
  std::vector<SubscribedTopic> topics() const;
  std::vector<PatternMatches> patterns() const;
  // Estimates the memory of the names and patterns, and of the members' lists of partitions.
  size_t bytes() const { return bytes_; }
  // Estimates by how much bytes() grows if these are added. `matches` may be null.
  size_t growth(const std::vector<std::string>& topics, const PatternMatches* matches) const;

 private:
  struct Name {
    size_t users = 0;  // members and patterns
    std::optional<SubscribedTopic> topic = std::nullopt;
  };
  struct Pattern {
    size_t users = 0;
    std::vector<std::string> topics = {};
    Millis next_match{0};
  };

  void add_names(const std::vector<std::string>& topics);
  void remove_names(const std::vector<std::string>& topics);
  void set_topic(Name& name, std::optional<SubscribedTopic> topic);

  const TopicLookup& lookup_;
  std::map<std::string, Name> names_;
  std::map<ConsumerPattern, Pattern> patterns_;
  size_t bytes_ = 0;
};

// Estimates the memory of a list of names.
size_t topic_list_bytes(const std::vector<std::string>& topics);

}  // namespace strom::kafka
