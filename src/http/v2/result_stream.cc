#include "http/v2/result_stream.h"

#include <fmt/format.h>

#include "base/contains.h"
#include "base/display_text.h"

namespace strom::http {

namespace {

constexpr size_t kMaxStreamWarnings = 100;
constexpr std::string_view kArrowEnd{"\xff\xff\xff\xff\0\0\0\0", 8};
// This announces a message of 64 KiB, which is more than follows it.
constexpr std::string_view kArrowCutMessage{"\xff\xff\xff\xff\0\0\1\0", 8};
constexpr size_t kMaxStreamErrorBytes = 2000;

}  // namespace

std::string_view media_type_of(text::ResultFormat format) {
  switch (format) {
    case text::ResultFormat::kJsonLines:
      return "application/x-ndjson";
    case text::ResultFormat::kCsv:
      return "text/csv";
    case text::ResultFormat::kArrow:
      return "application/vnd.apache.arrow.stream";
    case text::ResultFormat::kJson:
      break;
  }
  return "application/json";
}

void ResultStream::warn(std::string text) {
  if (!text.empty() && warnings_.size() < kMaxStreamWarnings && !contains(warnings_, text))
    warnings_.push_back(std::move(text));
}

Response ResultStream::take() {
  Response part{.content_type = std::string(media_type_of(format_)), .body = std::exchange(out_, {})};
  if (format_ == text::ResultFormat::kCsv) part.content_type += "; charset=utf-8";
  const std::vector<std::string> fresh(warnings_.begin() + static_cast<ptrdiff_t>(sent_warnings_),
                                       warnings_.end());
  add_warning_headers(part, fresh);
  sent_warnings_ = warnings_.size();
  return part;
}

async::Task<Status> ResultStream::flush() {
  return has_begun() ? download_.send(std::exchange(out_, {})) : download_.begin(take());
}

Response ResultStream::finish(std::string_view members) {
  if (format_ == text::ResultFormat::kArrow) out_ += kArrowEnd;
  if (format_ == text::ResultFormat::kJson) {
    out_ += fmt::format(R"(],{}"warnings":)", members);
    text::TypedJson().append_strings(out_, warnings_);
    out_ += "}\n";
  }
  return take();
}

Response ResultStream::fail(int status, std::string_view message) {
  if (!has_begun()) {
    Response response = error_response(status, message);
    add_warning_headers(response, warnings_);
    return response;
  }
  // A program may overlook the broken transfer, as a pipe from curl does. The open quote fails its parser.
  std::string reason = excerpt(message, kMaxStreamErrorBytes);
  std::erase(reason, '"');
  if (format_ == text::ResultFormat::kArrow) out_ += kArrowCutMessage;
  out_ += fmt::format("\n\"error {}, the result is incomplete: {}\n", status, reason);
  return {.status = status, .body = std::exchange(out_, {})};
}

}  // namespace strom::http
