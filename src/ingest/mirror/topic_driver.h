// TopicMirror: the driver of a mirror of topics. Three tasks serve any number of them: one surveys the
// source, one hands fetched records to their topics, and one supervises and reports. Lives on: the worker's
// loop.
#pragma once

#include "ingest/mirror/source_admin.h"
#include "ingest/mirror/topic_copy.h"
#include "ingest/topic/topic_filter.h"

namespace strom::ingest::mirror {

class TopicMirror {
 public:
  TopicMirror(Worker& worker, GroupMirror& groups, SchemaMirror& schemas, topic::TopicFilter filter,
              MirroredTopics stored);

  // Returns when the worker is stopping, or after an error that concerns all topics.
  async::Task<Status> run();

 private:
  struct Sync {
    int64_t number = 0;
    int64_t schemas_ticket = 0;
    std::optional<int64_t> groups_request = std::nullopt;  // made once the records are here
  };
  bool stopping() const { return context_.stopping || worker_.stopping(); }

  // In topic_driver.cc.
  async::Task<Status> supervise();
  void start_work();
  async::Task<void> work_on(TopicCopy* copy);
  async::Task<Status> pass_sync();
  async::Task<void> pump();
  async::Task<bool> drain(SourceFetcher* fetcher);
  void take_turns();
  async::Task<void> store_in_background();
  async::Task<Status> store();
  async::Task<Result<Worker::ForeignTables>> send_checkpoint(std::vector<std::string> added);
  void report();

  // In topic_driver_survey.cc.
  async::Task<void> keep_surveying();
  async::Task<Status> connect();
  async::Task<void> disconnect(bool with_fetchers);
  async::Task<Status> survey();
  Status read_source(std::vector<TopicSurvey>& surveys);
  async::Task<Status> admit(std::vector<TopicSurvey> found, SurveyRound round);

  Worker& worker_;
  const topic::TopicFilter filter_;
  CopyContext context_;
  std::unique_ptr<SourceAdmin> admin_;  // It belongs to the worker's thread for blocking calls.
  std::map<std::string, TopicCopy, std::less<>> copies_;
  std::map<std::string, model::MirrorFinding> left_out_;  // the selected topics that have no copy
  std::optional<Error> source_failure_;
  bool listed_ = false;
  async::Instant next_listing_{};
  async::Instant next_settings_{};

  int64_t surveyed_sync_ = 0;
  std::optional<Sync> sync_;
  model::MirrorReport syncs_;  // its members about syncs

  size_t opening_ = 0;
  bool draining_ = false;
  TopicCopy* last_written_ = nullptr;
  async::Instant turn_end_{};
  async::Instant backlog_served_{};

  async::Instant last_checkpoint_{};  // when it ended
  bool stores_in_background_ = false;
  std::optional<Error> checkpoint_failure_;
  async::Turns checkpoints_;
  async::TaskScope scope_;
};

}  // namespace strom::ingest::mirror
