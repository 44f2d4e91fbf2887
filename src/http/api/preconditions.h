// The headers If-Match and If-None-Match of a write. Pure; any thread. Written down in
// docs/reference/http-api.md.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "http/message.h"

namespace strom::http {

inline constexpr size_t kMaxMatchTags = 16;
inline constexpr size_t kMaxMatchTagBytes = 128;

// Returns the loader's options for the request's condition, and none if it has no condition. An invalid or
// unsupported one is kInvalidConfig.
Result<std::vector<std::string>> precondition_arguments(const Request& request);

}  // namespace strom::http
