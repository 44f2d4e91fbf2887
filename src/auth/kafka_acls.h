// Kafka's ACL bindings and filters, and their translation from and to rules. The numbers are those of Kafka's
// protocol. Pure; any thread. Format: docs/formats/access-control.md.
#pragma once

#include <functional>
#include <vector>

#include "auth/acl.h"

namespace strom::auth {

struct KafkaBinding {
  static constexpr int8_t kAny = 1;  // in a filter, for each of the four enumerations
  // Resource types.
  static constexpr int8_t kTopic = 2;
  static constexpr int8_t kGroup = 3;
  static constexpr int8_t kCluster = 4;
  static constexpr int8_t kTransactionalId = 5;
  // Pattern types.
  static constexpr int8_t kMatch = 2;  // in a filter: every pattern that covers the name
  static constexpr int8_t kLiteral = 3;
  static constexpr int8_t kPrefixed = 4;
  // Permission types.
  static constexpr int8_t kDeny = 2;
  static constexpr int8_t kAllow = 3;

  int8_t resource_type = kTopic;
  std::string name = {};
  int8_t pattern = kLiteral;
  std::string principal = {};  // "User:alice", or "User:*" for every principal
  std::string host = {};
  int8_t operation = 0;
  int8_t permission = kAllow;

  friend auto operator<=>(const KafkaBinding&, const KafkaBinding&) = default;
};

// An absent text matches every binding.
struct KafkaBindingFilter {
  int8_t resource_type = KafkaBinding::kAny;
  std::optional<std::string> name = std::nullopt;
  int8_t pattern = KafkaBinding::kAny;
  std::optional<std::string> principal = std::nullopt;
  std::optional<std::string> host = std::nullopt;
  int8_t operation = KafkaBinding::kAny;
  int8_t permission = KafkaBinding::kAny;

  // kInvalidConfig for a number that Kafka does not define.
  Status validate() const;
  bool matches(const KafkaBinding& binding) const;
};

// Returns the rule of each binding of one request, or kInvalidConfig. DENY is refused, and so is an ALLOW
// that a DENY of the same request would have narrowed, because it would grant more than on Kafka.
std::vector<Result<Acl>> acls_of(const std::vector<KafkaBinding>& bindings);

struct TopicTables {
  std::string database;  // of all topics
  // Returns the topic that has or would get a table of that database, or nothing for an ordinary table.
  std::function<std::optional<std::string>(const model::TablePath&)> topic_of;
};

// Returns how Kafka clients see a rule. That of a binding gives the same binding. A rule on a table, a
// database or the cluster gives what it allows on topics, groups, transactional IDs and Kafka's cluster, if
// anything.
std::vector<KafkaBinding> bindings_of(const Acl& acl, const TopicTables& tables);
// Whether the rule also covers tables that are no topics, so that Kafka clients must not delete it.
bool reaches_beyond_kafka(const Acl& acl);

}  // namespace strom::auth
