// What the handlers of Kafka's administrative requests share. Lives on: the connection's shard.
#pragma once

#include "base/options.h"
#include "kafka/config/topic_config.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

inline constexpr size_t kMaxKafkaAdminResources = 10'000;

// The server options that Kafka clients can see, as this server has them now.
struct KafkaDefaults {
  kafka::BrokerSettings broker;
  int32_t partitions = 1;
  int32_t replication_factor = 1;
  int32_t max_partitions = 1;
};

// Checks strom.kafka.topic-defaults at startup. kInvalidConfig.
Status check_topic_defaults(const Options& options);

// Starts a request that names so many topics or other resources. An error must close the connection: there
// are too many, or this server has no metadata yet and would take every topic for deleted.
async::Task<Result<KafkaDefaults>> begin_admin_request(const KafkaCall& call, size_t resources);

// Like KafkaCall::topic(), but refuses an ordinary table with POLICY_VIOLATION, and any further change of a
// request whose deadline has passed with REQUEST_TIMED_OUT.
Result<Topic> topic_to_change(const KafkaCall& call, std::string_view name);

// Checks a descriptor as the coordinator would, for a request with validate_only.
Status validate_topic_descriptor(model::TableDescriptor descriptor, const KafkaDefaults& defaults);

// The brokers of consecutive partitions, each with the preferred leader first.
using ReplicaLists = std::vector<std::vector<int32_t>>;

// Checks that each partition has `factor` different brokers. For a request with validate_only, which the
// coordinator never sees, they must also be live. INVALID_REPLICA_ASSIGNMENT.
Status check_replica_lists(const KafkaCall& call, const ReplicaLists& lists, size_t factor,
                           bool validate_only);
// Gives the coordinator's refusal of an assignment that code.
Error as_assignment_error(Error error);

// Asks the coordinator for the changes. The caller has authorized them.
async::Task<Status> alter_topic_table(KafkaShard& shard, model::TablePath table,
                                      kafka::PropertyChanges changes, async::Deadline deadline);

// Logs the settings of `changes` that have no effect.
void report_settings_without_effect(const KafkaCall& call, std::string_view topic,
                                    const kafka::PropertyChanges& changes);

// Returns the code for the outcome of a change. Clients retry NOT_CONTROLLER, so it stands for a coordinator
// that cannot be reached.
kafka::Code admin_code_of(const Error& error);

// Sets `error` and `message` in one entry of a response.
template <class Entry>
void set_admin_outcome(Entry& entry, const Status& outcome) {
  if (outcome.ok()) return;
  entry.error = admin_code_of(outcome.error());
  entry.message = outcome.error().message;
}

}  // namespace strom::server
