// Parses the value of --from. No error quotes any part of it, since a malformed URL may hold a password.
#include <algorithm>
#include <array>

#include "base/display_text.h"
#include "base/options_value.h"
#include "base/parse_integer.h"
#include "model/pipeline.h"

namespace strom::model {

namespace {

constexpr size_t kMaxSourceUrlBytes = 4096;

struct SourceScheme {
  std::string_view prefix;
  PipelineSource kind;
  uint16_t port;
};
constexpr auto kSourceSchemes = std::to_array<SourceScheme>({
    {"postgres://", PipelineSource::kPostgres, 5432},
    {"postgresql://", PipelineSource::kPostgres, 5432},
    {"mysql://", PipelineSource::kMySql, 3306},
    {"mariadb://", PipelineSource::kMySql, 3306},
    {"kafka://", PipelineSource::kKafka, 9092},
    {"fluss://", PipelineSource::kFluss, 9123},
});

Error invalid_url(std::string_view expected) {
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid --from: expected {}, as in postgres://USER@HOST:5432/DATABASE", expected);
}

Error url_has_password() {
  return make_error(ErrorCode::kInvalidConfig,
                    "--from must not contain a password, because the URL is stored and shown; put the "
                    "password in a file on the server, and name it with --password-file");
}

Result<std::string> unescape_url(std::string_view text) {
  const std::optional<std::string> plain = percent_decode_strictly(text);
  if (!plain) return invalid_url("two hexadecimal digits after each %");
  if (std::ranges::any_of(*plain, [](uint8_t byte) { return byte < ' '; }))
    return invalid_url("no control characters");
  if (!is_utf8(*plain)) return invalid_url("UTF-8 text");
  return *plain;
}

// Removes the first `separator` and what follows it from `text`, and returns the latter.
std::string_view cut_url_at(char separator, std::string_view& text) {
  const size_t at = text.find(separator);
  if (at == std::string_view::npos) return {};
  const std::string_view tail = text.substr(at + 1);
  text = text.substr(0, at);
  return tail;
}

Result<SourceUrl::Host> parse_url_host(std::string_view text, uint16_t port) {
  if (const size_t colon = text.rfind(':'); colon != std::string_view::npos && !text.ends_with(']')) {
    port = parse_integer<uint16_t>(text.substr(colon + 1)).value_or(0);
    if (port == 0) return invalid_url("a port between 1 and 65535");
    text = text.substr(0, colon);
  }
  const bool bracketed = text.starts_with('[') && text.ends_with(']');
  if (bracketed) text = text.substr(1, text.size() - 2);
  // libpq would take a slash for a Unix socket, an @ for an abstract one, and a comma for a list.
  std::string host = STROM_TRY(unescape_url(text));
  if (host.empty() || host.find_first_of(bracketed ? "[]/@, " : "[]/@,: ") != std::string::npos)
    return invalid_url("a host name or an IP address");
  return SourceUrl::Host{std::move(host), port};
}

Result<Properties> parse_url_parameters(std::string_view query) {
  Properties parameters;
  if (query.empty()) return parameters;
  for (std::string_view key : split(query, '&')) {
    const std::string_view value = cut_url_at('=', key);
    if (key.empty() || value.empty()) return invalid_url("KEY=VALUE for each parameter");
    parameters.set(STROM_TRY(unescape_url(key)), STROM_TRY(unescape_url(value)));
  }
  return parameters;
}

}  // namespace

Result<SourceUrl> SourceUrl::parse(std::string_view text) {
  if (text.empty()) return SourceUrl();
  if (text.size() > kMaxSourceUrlBytes)
    return invalid_url(fmt::format("at most {} bytes", kMaxSourceUrlBytes));
  const auto* scheme = std::ranges::find_if(
      kSourceSchemes, [text](const SourceScheme& known) { return text.starts_with(known.prefix); });
  if (scheme == kSourceSchemes.end())
    return invalid_url("postgres://, mysql://, mariadb://, kafka:// or fluss://");
  text.remove_prefix(scheme->prefix.size());
  // The last @ counts, because people do not escape the slashes and @ signs in their passwords.
  const size_t at = text.rfind('@');
  if (at != std::string_view::npos && text.find(':') < at) return url_has_password();
  const std::string lower = to_lower(STROM_TRY(unescape_url(text)));
  for (const std::string_view word : {"password=", "passwd=", "pass=", "pwd=", "secret=", "token="}) {
    if (lower.contains(word)) return url_has_password();
  }
  SourceUrl url{.kind = scheme->kind};
  if (at != std::string_view::npos) {
    if (text.find_first_of("/?") < at) return invalid_url("%40 for an @ that does not end the user name");
    url.user = STROM_TRY(unescape_url(text.substr(0, at)));
    if (url.user.contains(':')) return url_has_password();
    text.remove_prefix(at + 1);
  }
  url.parameters = STROM_TRY(parse_url_parameters(cut_url_at('?', text)));
  url.database = STROM_TRY(unescape_url(cut_url_at('/', text)));
  for (const std::string_view host : split(text, ','))
    url.hosts.push_back(STROM_TRY(parse_url_host(host, scheme->port)));
  if (url.kind == PipelineSource::kMySql && url.hosts.size() != 1) return invalid_url("one host");
  if (url.kind == PipelineSource::kKafka && !url.database.empty())
    return Error{ErrorCode::kInvalidConfig, "invalid --from: a kafka:// URL has no path; use --topics"};
  if (url.kind == PipelineSource::kFluss && !url.database.empty())
    return Error{ErrorCode::kInvalidConfig,
                 "invalid --from: a fluss:// URL has no path; use --tables 'DATABASE.*'"};
  return url;
}

}  // namespace strom::model
