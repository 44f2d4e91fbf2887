#include "server/cluster/server_tls.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "base/logging.h"

namespace strom::server {
namespace {

constexpr int64_t kSecondsPerDay = 86'400;
constexpr int64_t kExpiryWarningSeconds = 7 * kSecondsPerDay;

tls::Setting tls_setting(const Options& options, Option<std::string> option) {
  return {std::string(option_rows()[option.row].key), options.get(option)};
}

// A misspelled key would otherwise leave a listener in plaintext, or without client authentication.
Status check_tls_keys(const Options& options) {
  for (const auto& [key, setting] : options.settings()) {
    if (!key.starts_with("security.ssl.")) continue;
    if (key.contains(".keystore.") || key.contains(".truststore.")) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{}: {} is not supported: Strom reads PEM files, not JKS or PKCS #12 keystores; set "
                        "security.ssl.certificate.path, security.ssl.key.path and security.ssl.ca.path",
                        setting.origin, key);
    }
    std::vector<std::string_view> valid;
    for (const OptionRow& row : option_rows()) {
      if (row.key.starts_with("security.ssl.")) valid.push_back(row.key);
    }
    if (std::ranges::find(valid, key) != valid.end()) continue;
    return make_error(ErrorCode::kInvalidConfig, "{}: unknown option {}; valid keys: {}", setting.origin, key,
                      fmt::join(valid, ", "));
  }
  return {};
}

Result<std::set<std::string>> listeners_named_by(const Options& options, Option<std::string> option) {
  std::set<std::string> bound;
  for (const Listener& listener : options.get(option::kBindListeners)) bound.insert(listener.name);
  std::set<std::string> names;
  for (const std::string_view name : split(options.get(option), ',')) {
    if (name.empty() || bound.contains(*names.emplace(name).first)) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "{} names {}, which is not in bind.listeners; valid values: {}",
                      option_rows()[option.row].key, name, fmt::join(bound, ", "));
  }
  return names;
}

// `protocol` is in lower case.
std::set<std::string> listeners_with_protocol(const Options& options, std::string_view protocol) {
  std::set<std::string> names;
  for (const std::string_view entry : split(options.get(option::kSecurityProtocolMap), ',')) {
    const std::vector<std::string_view> parts = split(entry, ':');
    if (parts.size() == 2 && to_lower(parts[1]) == protocol) names.emplace(parts[0]);
  }
  return names;
}

// The listeners that require a client certificate, each with the option that says so.
Result<std::map<std::string, std::string_view>> client_auth_listeners(const Options& options) {
  std::map<std::string, std::string_view> listeners;
  const std::set<std::string> listed =
      STROM_TRY(listeners_named_by(options, option::kSslClientAuthListeners));
  for (const std::string& name : listed) listeners[name] = "security.ssl.client-auth.listeners";
  for (const std::string& name : listeners_with_protocol(options, "mtls"))
    listeners[name] = "security.protocol.map";
  return listeners;
}

Result<rpc::ClientSecurity> client_security_of(const Options& options) {
  std::map<std::string, std::string> settings;
  for (const auto& [key, setting] : options.settings()) settings[key] = setting.value;
  return rpc::parse_client_security(settings);
}

}  // namespace

Result<std::unique_ptr<ServerTls>> ServerTls::open(const Options& options, const MetricScope& metrics) {
  STROM_TRY(check_tls_keys(options));
  std::unique_ptr<ServerTls> made(new ServerTls());
  const MetricScope scope = metrics.child("tls");
  STROM_TRY(made->open_listeners(options, scope));
  STROM_TRY(made->open_client(options));
  if (made->server_ == nullptr) return made;
  made->reload_interval_ = options.get(option::kSslReloadInterval);
  made->reloads_ = scope.counter("reloads", "Number of times that changed certificate files were loaded.");
  made->reload_failures_ =
      scope.counter("reloadFailures", "Number of failed attempts to reload certificate files.");
  for (const auto& context : {made->server_, made->client_.tls_context}) {
    if (context == nullptr) continue;
    const Gauge expiry =
        metrics.child("tls", {{"certificate", context == made->server_ ? "server" : "client"}})
            .gauge("certificateExpiryTime",
                   "Time at which the certificate chain expires, in seconds since the epoch.");
    expiry.set(static_cast<double>(context->expiry().value_or(0)));
    made->watched_.push_back({context, expiry});
  }
  return made;
}

std::map<std::string, int64_t> ServerTls::expiries() const {
  std::map<std::string, int64_t> found;
  const auto add = [&found](const tls::Setting& file, std::optional<int64_t> expiry) {
    if (!expiry) return;
    int64_t& earliest = found.try_emplace(file.value, *expiry).first->second;
    earliest = std::min(earliest, *expiry);
  };
  for (const auto& context : {server_, client_.tls_context}) {
    if (context == nullptr) continue;
    add(context->settings().certificate, context->expiry());
    add(context->settings().ca, context->authority_expiry());
  }
  return found;
}

Status ServerTls::open_listeners(const Options& options, const MetricScope& metrics) {
  const std::set<std::string> enabled = STROM_TRY(listeners_named_by(options, option::kSslEnabledListeners));
  const auto client_auth = STROM_TRY(client_auth_listeners(options));
  for (const auto& [name, key] : client_auth) {
    if (enabled.contains(name) && !options.get(option::kSslCaPath).empty()) continue;
    return make_error(ErrorCode::kInvalidConfig, "{} requires client certificates on listener {}; {}", key,
                      name,
                      enabled.contains(name) ? "set security.ssl.ca.path to the CA that issues them"
                                             : "add it to security.ssl.enabled.listeners");
  }
  if (enabled.empty() && options.get(option::kSslCertificatePath).empty()) return {};
  server_ = STROM_TRY(tls::Context::load({.role = tls::Role::kServer,
                                          .certificate = tls_setting(options, option::kSslCertificatePath),
                                          .key = tls_setting(options, option::kSslKeyPath),
                                          .key_password = tls_setting(options, option::kSslKeyPassword),
                                          .ca = tls_setting(options, option::kSslCaPath),
                                          .protocols = tls_setting(options, option::kSslEnabledProtocols),
                                          .cipher_suites = tls_setting(options, option::kSslCipherSuites)}));
  for (const std::string& name : enabled) {
    listeners_[name] = std::make_shared<const rpc::ListenerTls>(rpc::ListenerTls{
        .context = server_,
        .accept = {.require_certificate = client_auth.contains(name),
                   .plaintext_reply = options.is_kafka_listener(name) ? nullptr : rpc::tls_required_response},
        .handshake_timeout = options.get(option::kSslHandshakeTimeout),
        .handshakes =
            metrics.counter("handshakes", "Number of completed TLS handshakes of incoming connections."),
        .failures = metrics.counter("handshakeFailures",
                                    "Number of failed TLS handshakes of incoming connections.")});
  }
  return {};
}

Status ServerTls::open_client(const Options& options) {
  const std::string& internal = options.get(option::kInternalListenerName);
  const bool logs_in = listeners_with_protocol(options, "sasl").contains(internal);
  // The client.security.* keys may then be meant for clients that share the file.
  if (!logs_in && listeners_.empty()) return {};
  const rpc::ClientSecurity given = STROM_TRY(client_security_of(options));
  if (!listeners_.empty()) {
    const bool own = given.certificate_file.empty() && given.key_file.empty();
    tls::Settings settings = server_->settings();
    settings.role = tls::Role::kClient;
    if (!own) {
      settings.certificate = tls_setting(options, option::kClientSslCertificatePath);
      settings.key = tls_setting(options, option::kClientSslKeyPath);
      settings.key_password = tls_setting(options, option::kClientSslKeyPassword);
    }
    if (!given.ca_file.empty()) settings.ca = tls_setting(options, option::kClientSslCaPath);
    if (settings.ca.value.empty()) settings.ca.value = options.get(option::kSslCertificatePath);
    client_ = {.tls = true,
               .ca_file = settings.ca.value,
               .certificate_file = settings.certificate.value,
               .key_file = settings.key.value,
               .key_password = settings.key_password.value};
    client_.tls_context = STROM_TRY(tls::Context::load(std::move(settings)));
  }
  peer_ = security_for(internal);
  // Child processes load these files themselves, and would fail while a rotation has replaced only one.
  if (const auto own = listener(internal); own != nullptr && !own->accept.require_certificate) {
    peer_.certificate_file.clear();
    peer_.key_file.clear();
    peer_.key_password.clear();
  }
  if (!logs_in) return {};
  peer_.mechanism = given.mechanism;
  peer_.user = given.user;
  peer_.password = given.password;
  return {};
}

std::shared_ptr<const rpc::ListenerTls> ServerTls::listener(const std::string& name) const {
  const auto found = listeners_.find(name);
  return found != listeners_.end() ? found->second : nullptr;
}

rpc::ClientSecurity ServerTls::security_for(const std::string& listener) const {
  return listeners_.contains(listener) ? client_ : rpc::ClientSecurity();
}

async::Task<void> ServerTls::watch(async::Runtime& runtime, async::TaskScope& scope) {
  const bool reloads = reload_interval_ > async::Duration(0);
  while (!watched_.empty()) {
    for (Watched& watched : watched_) {
      Result<bool> reloaded = false;
      if (reloads) {
        reloaded = co_await async::run_on(runtime.pool(), scope.loop(),
                                          [context = watched.context] { return context->reload(); });
      }
      report(watched, reloaded, runtime.clock().wall_ms() / 1000);
    }
    const async::Duration pause = reloads ? reload_interval_ : std::chrono::hours(1);
    if (co_await async::sleep_for(scope.loop(), pause, &scope.stop_source()) == async::WaitResult::kStopped)
      break;
  }
}

void ServerTls::report(Watched& watched, const Result<bool>& reloaded, int64_t now_seconds) {
  const std::string_view use = watched.context == server_ ? "server" : "client";
  const std::string& path = watched.context->settings().certificate.value;
  const int64_t expiry = watched.context->expiry().value_or(0);
  const std::string error = reloaded.ok() ? std::string() : reloaded.error().message;
  if (!reloaded.ok()) reload_failures_.add();
  if (!reloaded.ok() && error != watched.last_error) {
    log_warn("tls", "certificate reload failed, keeping the previous one certificate={} error=\"{}\"", use,
             error);
  }
  watched.last_error = error;
  if (reloaded.ok() && *reloaded) {
    watched.expiry.set(static_cast<double>(expiry));
    reloads_.add();
    log_info("tls", "certificate reloaded certificate={} path={} days_left={}", use, path,
             (expiry - now_seconds) / kSecondsPerDay);
  }
  if (expiry - now_seconds < kExpiryWarningSeconds && now_seconds >= watched.next_expiry_warning) {
    watched.next_expiry_warning = now_seconds + kSecondsPerDay;
    log_warn("tls", "certificate expires soon certificate={} path={} hours_left={}", use, path,
             (expiry - now_seconds) / 3600);
  }
}

}  // namespace strom::server
