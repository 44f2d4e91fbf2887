#include "http/api/upload_options.h"

#include <algorithm>
#include <map>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/options_value.h"

namespace strom::http {

namespace {

constexpr size_t kMaxIdempotencyKeyBytes = 255;
constexpr size_t kMaxFileNameBytes = 255;

// An empty format is inferred from the content and the file name.
constexpr std::pair<std::string_view, std::string_view> kUploadFormats[] = {
    {"application/json", "json"},
    {"application/x-ndjson", "json"},
    {"application/jsonl", "json"},
    {"text/csv", "csv"},
    {"text/tab-separated-values", "tsv"},
    {"application/vnd.apache.arrow.stream", "arrow"},
    {"application/vnd.apache.arrow.file", "arrow"},
    {"application/vnd.apache.parquet", "parquet"},
    {"application/octet-stream", ""}};

// A list, so that a new option of the command line is not offered to remote users by accident.
struct UploadParameters {
  explicit UploadParameters(UploadAction action) {
    if (action == UploadAction::kWrite) values.emplace_back("columns");
    if (action != UploadAction::kPreview) return;
    flags.insert(flags.end(), {"partial", "check"});
    values.insert(values.end(), {"limit", "column", "primary-key", "partition-by"});
  }

  std::vector<std::string_view> flags{"no-header",     "header",        "keep-header-rows", "no-quotes",
                                      "pad-rows",      "decimal-comma", "thousands-comma",  "skip-empty-rows",
                                      "skip-bad-rows", "json-as-text",  "dry-run"};
  std::vector<std::string_view> values{"filename", "format",      "delimiter", "skip-lines", "encoding",
                                       "null",     "date-format", "epoch",     "skip-rows",  "escape"};
};

Result<std::string_view> upload_format(const Request& request) {
  // The loader recognizes compression by the content.
  const std::string encoding = to_lower(request.header("content-encoding").value_or("identity"));
  if (encoding != "identity" && encoding != "gzip" && encoding != "zstd") {
    return make_error(ErrorCode::kUnsupportedVersion,
                      "Content-Encoding '{}' is not supported; valid values: gzip, zstd", excerpt(encoding));
  }
  const std::string given = media_type(request);
  std::vector<std::string_view> valid;
  for (const auto& [type, format] : kUploadFormats) {
    if (type == given) return format;
    valid.push_back(type);
  }
  return make_error(ErrorCode::kUnsupportedVersion, "Content-Type '{}' is not supported; valid values: {}",
                    excerpt(given), fmt::join(valid, ", "));
}

Result<std::string> idempotency_key(const Request& request) {
  const auto key = request.header("idempotency-key");
  if (!key) return std::string();
  if (!key->empty() && key->size() <= kMaxIdempotencyKeyBytes &&
      std::ranges::all_of(*key, [](char c) { return c >= ' ' && c <= '~'; }))
    return std::string(*key);
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid Idempotency-Key '{}'; expected 1 to {} printable ASCII characters",
                    excerpt(*key), kMaxIdempotencyKeyBytes);
}

Status add_upload_parameter(const std::pair<const std::string, std::string>& parameter,
                            const UploadParameters& valid, UploadOptions& options) {
  const auto& [name, value] = parameter;
  const auto invalid = [&](std::string_view expected) {
    return make_error(ErrorCode::kInvalidConfig, "invalid parameter {}='{}'; expected {}", parameter.first,
                      excerpt(parameter.second), expected);
  };
  if (contains(valid.flags, std::string_view(name))) {
    if (!value.empty() && value != "true" && value != "false") return invalid("true or false");
    if (value != "false") options.arguments.push_back("--" + name);
    return {};
  }
  if (!contains(valid.values, std::string_view(name))) {
    return make_error(ErrorCode::kInvalidConfig, "unknown parameter '{}'; valid parameters: {}, {}",
                      excerpt(name), fmt::join(valid.values, ", "), fmt::join(valid.flags, ", "));
  }
  if (!is_utf8(value) || value.contains('\0')) return invalid("UTF-8 text");
  // If an empty list were ignored, whole rows would be replaced.
  if (name == "columns" && value.find_first_not_of(",[]{}") == std::string::npos)
    return invalid("a comma-separated list of columns");
  if (name == "filename") {
    options.file_name = excerpt(value, kMaxFileNameBytes);
  } else if (!value.empty()) {
    options.arguments.push_back(fmt::format("--{}={}", name, value));
  } else if (name == "null") {
    options.arguments.insert(options.arguments.end(), {"--null", ""});
  }
  return {};
}

}  // namespace

Result<UploadOptions> parse_upload_options(const Request& request, UploadAction action) {
  const std::string_view format = STROM_TRY(upload_format(request));
  UploadOptions options;
  options.idempotency_key = STROM_TRY(idempotency_key(request));
  std::multimap<std::string, std::string> parameters(request.query.begin(), request.query.end());
  if (request.parameter("format").value_or("").empty()) parameters.emplace("format", format);
  const UploadParameters valid(action);
  for (const auto& parameter : parameters) STROM_TRY(add_upload_parameter(parameter, valid, options));
  if (options.file_name.empty()) options.file_name = "the request body";
  return options;
}

}  // namespace strom::http
