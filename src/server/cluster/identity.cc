#include "server/cluster/identity.h"

#include "base/logging.h"

namespace strom::server {

void Identity::report(Issue issue, async::Instant now) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(issues_, [now](const auto& entry) { return entry.second.expires <= now; });
  Issue& known = issues_[{issue.code, issue.subject}];
  if (known.message != issue.message)
    log_warn("server", "identity check failed issue={} reason={}", issue.code, issue.message);
  known = std::move(issue);
}

void Identity::resolve(std::string_view code, const std::string& subject) {
  const std::scoped_lock lock(mutex_);
  if (issues_.erase({code, subject}) > 0)
    log_info("server", "identity mismatch has ended issue={} subject={}", code, subject);
}

std::vector<Identity::Issue> Identity::issues(async::Instant now) const {
  const std::scoped_lock lock(mutex_);
  std::vector<Issue> current;
  for (const auto& [key, issue] : issues_) {
    if (issue.expires > now) current.push_back(issue);
  }
  return current;
}

}  // namespace strom::server
