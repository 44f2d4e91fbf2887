// The headers and query parameters of an upload, as options of the loader. Pure. Written down in
// docs/reference/http-api.md.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "http/message.h"

namespace strom::http {

enum class UploadAction { kWrite, kDelete, kPreview };

struct UploadOptions {
  // These are command-line words, sorted by option, so the order of the parameters does not matter.
  std::vector<std::string> arguments;
  std::string file_name;
  std::string idempotency_key;  // It is empty if the request has none.
};

// Returns kUnsupportedVersion for an unknown Content-Type or Content-Encoding, and otherwise kInvalidConfig.
// The loader checks the options' values.
Result<UploadOptions> parse_upload_options(const Request& request, UploadAction action);

}  // namespace strom::http
