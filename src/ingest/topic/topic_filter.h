// TopicFilter: which topics a pipeline selects. Pure; any thread.
#pragma once

#include <memory>

#include <regex.h>

#include "model/pipeline.h"

namespace strom::ingest::topic {

class TopicFilter {
 public:
  // Patterns are POSIX extended regular expressions, with `\d` for a digit. Fails with kInvalidConfig.
  static Result<TopicFilter> make(const model::Pipeline& pipeline);
  // The same for the consumer groups of a mirror, whose IDs may start with `__`.
  static Result<TopicFilter> of_groups(const std::string& pattern);

  // A pattern must match the whole name. Internal topics, which start with `__`, are never selected.
  bool selects(const std::string& topic) const;
  // The same, also for internal topics.
  bool matches(const std::string& topic) const;

 private:
  std::vector<std::shared_ptr<regex_t>> include_;
  std::vector<std::shared_ptr<regex_t>> exclude_;
  bool has_internal_names_ = true;
};

}  // namespace strom::ingest::topic
