#include "ingest/topic/topic_filter.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::ingest::topic {

namespace {

Result<std::shared_ptr<regex_t>> compile_pattern(const std::string& pattern) {
  std::string posix;
  bool valid = true;
  bool in_brackets = false;
  for (size_t i = 0; i < pattern.size(); ++i) {
    const char c = pattern[i];
    const char escaped = c == '\\' ? pattern[++i] : '\0';
    if (escaped == 'd' || escaped == 'w') {
      const std::string range = escaped == 'd' ? "0-9" : "0-9A-Za-z_";
      posix += in_brackets ? range : "[" + range + "]";
    } else if (c == '\\') {
      // Topic names need no other escape, and POSIX gives some of them another meaning than Java does.
      valid = valid && (escaped == '.' || escaped == '_' || (escaped == '-' && !in_brackets));
      posix += escaped == '.' ? "\\." : std::string(1, escaped);
    } else {
      in_brackets = c == '[' || (in_brackets && c != ']');
      posix += c;
    }
  }
  auto compiled = std::make_unique<regex_t>();
  if (!valid || regcomp(compiled.get(), posix.c_str(), REG_EXTENDED) != 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid topic pattern '{}'; expected a regular expression such as 'shop\\..*'",
                      excerpt(pattern));
  }
  return std::shared_ptr<regex_t>(compiled.release(), [](regex_t* expression) {
    regfree(expression);
    delete expression;
  });
}

}  // namespace

Result<TopicFilter> TopicFilter::make(const model::Pipeline& pipeline) {
  TopicFilter filter;
  for (const std::string& pattern : pipeline.include)
    filter.include_.push_back(STROM_TRY(compile_pattern(pattern)));
  for (const std::string& pattern : pipeline.exclude)
    filter.exclude_.push_back(STROM_TRY(compile_pattern(pattern)));
  return filter;
}

Result<TopicFilter> TopicFilter::of_groups(const std::string& pattern) {
  auto compiled = compile_pattern(pattern);
  if (!compiled.ok()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid --groups '{}'; expected a regular expression such as '.*' or 'billing|audit-.*'",
        excerpt(pattern));
  }
  TopicFilter filter;
  filter.include_.push_back(*std::move(compiled));
  filter.has_internal_names_ = false;
  return filter;
}

bool TopicFilter::selects(const std::string& topic) const {
  return !(has_internal_names_ && topic.starts_with("__")) && matches(topic);
}

bool TopicFilter::matches(const std::string& topic) const {
  const auto fits = [&](const std::shared_ptr<regex_t>& pattern) {
    regmatch_t match{};
    return regexec(pattern.get(), topic.c_str(), 1, &match, 0) == 0 &&
           match.rm_eo - match.rm_so == std::ssize(topic);
  };
  return std::ranges::any_of(include_, fits) && std::ranges::none_of(exclude_, fits);
}

}  // namespace strom::ingest::topic
