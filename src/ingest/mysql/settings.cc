#include "ingest/mysql/settings.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::ingest::mysql {
namespace {

Result<size_t> choice_index(std::string_view key, std::string_view value,
                            std::initializer_list<std::string_view> valid) {
  const auto* found = std::ranges::find(valid, to_upper(value), to_upper);
  if (found != valid.end()) return static_cast<size_t>(found - valid.begin());
  return make_error(ErrorCode::kInvalidConfig, "invalid {} '{}' in the source URL; valid values: {}", key,
                    excerpt(value), fmt::join(valid, ", "));
}

}  // namespace

Result<Settings> Settings::parse(const SourceOptions& options) {
  if (options.url.user.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the source URL has no user; expected mysql://USER@HOST/DATABASE");
  }
  const bool has_ca = options.pipeline.settings.contains(model::pipeline_setting::kCaFile);
  Settings settings{options, has_ca ? SslMode::kVerifyIdentity : SslMode::kPreferred};
  settings.rules = STROM_TRY(model::PipelineRules::parse(options.pipeline));
  for (const auto& [key, value] : options.url.parameters) {
    if (key == "ssl-mode") {
      settings.ssl_mode = static_cast<SslMode>(
          STROM_TRY(choice_index(key, value, {"disabled", "preferred", "required", "verify_identity"})));
    } else if (key == "time-type") {
      settings.dialect.time_as_string = STROM_TRY(choice_index(key, value, {"time", "string"})) == 1;
    } else if (key == "cascades") {
      settings.cascades =
          static_cast<CascadeMode>(STROM_TRY(choice_index(key, value, {"repair", "refuse", "ignore"})));
    } else {
      return make_error(
          ErrorCode::kInvalidConfig,
          "unknown parameter '{}' in the source URL; valid parameters: ssl-mode, time-type, cascades",
          excerpt(key));
    }
  }
  if (has_ca && settings.ssl_mode != SslMode::kVerifyIdentity) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--source-ca-file needs ssl-mode=verify_identity in the source URL, or no ssl-mode");
  }
  if (settings.ssl_mode == SslMode::kPreferred &&
      options.pipeline.settings.contains(model::pipeline_setting::kCertificateFile)) {
    settings.ssl_mode = SslMode::kRequired;
  }
  return settings;
}

}  // namespace strom::ingest::mysql
