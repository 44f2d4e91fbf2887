// SourceAdmin: reads the topics, offsets and settings of a Kafka cluster, for many topics at once. It changes
// nothing there. Calls block, for a few seconds at most if a broker is down. Any thread, one call at a time.
#pragma once

#include <map>
#include <memory>
#include <span>

#include "ingest/topic/kafka_client.h"
#include "ingest/topic_mirror/topic_survey.h"

namespace strom::ingest::topic_mirror {

class SourceAdmin {
 public:
  // Connects. Fails with kInvalidConfig, kAuthenticate or kNetwork.
  static Result<std::unique_ptr<SourceAdmin>> open(topic::KafkaProperties properties);
  virtual ~SourceAdmin() = default;

  // Returns the topics that the login may describe.
  virtual Result<std::vector<std::string>> list();
  Result<std::string> cluster_id() { return client_->cluster_id(); }
  // Completes the surveys, whose names must be distinct and sorted. It fails only if the cluster does not
  // respond at all.
  virtual Status survey(std::span<TopicSurvey> topics, bool with_permissions = false);
  // Returns 0 also if the login may not describe them, which librdkafka does not report.
  size_t count_acls();

 private:
  struct OffsetQuery;

  Status describe(std::span<TopicSurvey> topics, bool with_permissions);
  void read_offsets(std::span<TopicSurvey> topics);
  void search_times(std::span<TopicSurvey> topics);
  void find_offsets(std::vector<OffsetQuery>& queries, bool committed);
  void read_settings(std::span<TopicSurvey*> topics);
  void read_consumed(TopicSurvey& survey);

  topic::KafkaProperties properties_;
  std::unique_ptr<topic::KafkaClient> client_;
};

}  // namespace strom::ingest::topic_mirror
