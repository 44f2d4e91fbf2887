// The librdkafka properties of a pipeline that reads an existing Kafka cluster. Any thread.
#pragma once

#include "base/options.h"
#include "model/pipeline.h"

namespace strom::ingest::topic {

using KafkaProperties = std::map<std::string, std::string>;

// Fails with kInvalidConfig for a property that users may not set, and for credentials that would not be
// used.
Result<KafkaProperties> kafka_properties(const model::Pipeline& pipeline, const std::string& password);
// The same with the password in the pipeline's file, and the system's CAs. It reads files.
Result<KafkaProperties> read_kafka_properties(const model::Pipeline& pipeline, const Options& options);

}  // namespace strom::ingest::topic
