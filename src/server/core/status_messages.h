// What features need to fill in status messages: pages and health issues. Pure; any thread.
#pragma once

#include "base/result.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

inline constexpr int32_t kDefaultStatusPage = 1000;
inline constexpr int32_t kMaxStatusPage = 10'000;

// Counts matches, and says which of them are on the requested page.
class StatusPage {
 public:
  template <class Request>
  static Result<StatusPage> of(const Request& request) {
    const int32_t limit = request.has_limit() ? request.limit() : kDefaultStatusPage;
    if (request.offset() >= 0 && limit >= 0 && limit <= kMaxStatusPage)
      return StatusPage(request.offset(), limit);
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid page: offset {} and limit {}; expected an offset of 0 or more and a limit from 0 to {}",
        request.offset(), limit, kMaxStatusPage);
  }
  bool takes_next() {
    const int32_t position = total_++ - offset_;
    return position >= 0 && position < limit_;
  }
  int32_t total() const { return total_; }

 private:
  StatusPage(int32_t offset, int32_t limit) : offset_(offset), limit_(limit) {}
  int32_t offset_;
  int32_t limit_;
  int32_t total_ = 0;
};

enum class Severity : uint8_t { kYellow, kRed };

// `status` is that of the cluster or of one server.
template <class Message>
proto::PbHealthIssue& add_issue(Message& status, Severity severity, std::string code, std::string message) {
  proto::PbHealthIssue& issue = *status.add_issues();
  issue.set_severity(severity == Severity::kRed ? "red" : "yellow");
  issue.set_code(std::move(code));
  issue.set_message(std::move(message));
  return issue;
}

}  // namespace strom::server
