#include "server/kafka/topic_pattern.h"

#include <re2/re2.h>

#include "async/worker.h"
#include "base/display_text.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

namespace {

// This bounds the compiled program, and with it the time per character of a name.
constexpr int64_t kMaxTopicPatternMemory = 1 << 20;

Result<std::vector<std::string>> matching_topic_names(const std::string& pattern,
                                                      std::vector<std::string> names) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kMaxTopicPatternMemory);
  const RE2 compiled(pattern, options);
  if (!compiled.ok()) {
    return kafka::error(kafka::Code::kInvalidRegularExpression,
                        "invalid topic pattern '{}': {}; expected the syntax of RE2", excerpt(pattern),
                        excerpt(compiled.error(), 200));
  }
  std::erase_if(names, [&compiled](const std::string& name) { return !RE2::FullMatch(name, compiled); });
  return names;
}

}  // namespace

async::Task<Result<std::vector<std::string>>> match_topic_pattern(const KafkaCall& call,
                                                                  std::string pattern) {
  std::vector<std::string> names;
  for (Topic& topic : call.topics(auth::Operation::kDescribe)) names.push_back(std::move(topic.name));
  return async::run_on(call.services().runtime().pool(), call.services().loop(),
                       [pattern = std::move(pattern), names = std::move(names)]() mutable {
                         return matching_topic_names(pattern, std::move(names));
                       });
}

}  // namespace strom::server
