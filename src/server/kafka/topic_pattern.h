// Matches the regular expression of a subscription against the names of topics.
#pragma once

#include "server/kafka/kafka_call.h"

namespace strom::server {

// Returns the sorted names of the topics that the session may describe and that `pattern` matches as a whole.
// The syntax is RE2's, and the work is done off the shard. INVALID_REGULAR_EXPRESSION.
async::Task<Result<std::vector<std::string>>> match_topic_pattern(const KafkaCall& call, std::string pattern);

}  // namespace strom::server
