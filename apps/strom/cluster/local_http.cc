#include "strom/cluster/local_http.h"

#include <fstream>
#include <thread>

#include "async/asio_loop.h"
#include "async/asio_net.h"
#include "async/run_blocking.h"
#include "base/options.h"
#include "http/service.h"

namespace strom::app {

namespace {

Status check_port_is_free(const HostPort& address) {
  const SystemClock clock;
  async::AsioLoop loop(clock, "strom-probe");
  STROM_TRY(async::AsioNetwork().listen(loop, {address.host, address.port}))->close();
  return {};
}

async::Task<bool> accepts_connections(async::EventLoop& loop, async::Address address) {
  async::AsioNetwork network;
  const auto connection = co_await network.connect(loop, std::move(address),
                                                   async::Deadline::after(loop, std::chrono::seconds(1)));
  if (connection.ok()) (*connection)->close();
  co_return connection.ok();
}

std::optional<std::string> logged_http_url(const std::string& log, size_t log_start) {
  constexpr std::string_view kPhrase = "HTTP listener started url=";
  std::ifstream file(log);
  file.seekg(static_cast<std::streamoff>(log_start));
  for (std::string line; std::getline(file, line) && !file.eof();) {
    if (const size_t at = line.find(kPhrase); at != std::string::npos)
      return line.substr(at + kPhrase.size());
  }
  return std::nullopt;
}

Result<std::vector<OptionalHostPort>> take_listen_addresses(Option<OptionalHostPort> listen,
                                                            const OptionalHostPort& fallback,
                                                            std::vector<std::string>& options,
                                                            const std::vector<bool>& running) {
  const std::string_view key = option_rows()[listen.row].key;
  const size_t processes = running.size();
  std::vector<OptionSetting> settings;
  std::erase_if(options, [&](const std::string& text) {
    const auto setting = parse_option_override(text);
    if (!setting.ok() || setting->key != key) return false;
    settings.push_back(*setting);
    return true;
  });
  const Options given = STROM_TRY(Options::from_settings(settings));
  const bool is_default = settings.empty();
  const OptionalHostPort first = is_default ? fallback : given.get(listen);
  std::vector<OptionalHostPort> addresses(processes, first);
  if (!first || first->port == 0) return addresses;
  if (first->port + processes - 1 > UINT16_MAX) {
    return make_error(ErrorCode::kInvalidConfig, "{}: the cluster needs {} ports from {} on", key, processes,
                      first->port);
  }
  for (size_t i = 0; i < processes; ++i) {
    addresses[i] = HostPort{first->host, static_cast<uint16_t>(first->port + i)};
    const Status free = running[i] ? Status() : check_port_is_free(*addresses[i]);
    if (free.ok()) continue;
    if (!is_default) return make_error(ErrorCode::kNetwork, "{}: {}", key, free.error().message);
    fmt::print(
        stderr, "warning: {}; {} without HTTP. Choose other ports with -D strom.http.listen=HOST:PORT\n",
        free.error().message, i == 0 ? "the cluster runs" : fmt::format("tablet server {} runs", i - 1));
    if (i == 0) return std::vector<OptionalHostPort>(processes);
    addresses[i].reset();
  }
  return addresses;
}

}  // namespace

Result<std::vector<OptionalHostPort>> take_http_addresses(std::vector<std::string>& options,
                                                          const std::vector<bool>& running) {
  return take_listen_addresses(option::kHttpListen, HostPort{"localhost", http::kDefaultPort}, options,
                               running);
}

Result<std::vector<OptionalHostPort>> take_registry_addresses(std::vector<std::string>& options,
                                                              const std::vector<bool>& running) {
  return take_listen_addresses(option::kRegistryListen, std::nullopt, options, running);
}

Result<std::vector<OptionalHostPort>> take_postgres_addresses(std::vector<std::string>& options,
                                                              const std::vector<bool>& running) {
  return take_listen_addresses(option::kPostgresListen, std::nullopt, options, running);
}

std::optional<std::string> wait_for_http(const HostPort& address, const std::string& log, size_t log_start) {
  const SystemClock clock;
  async::AsioLoop loop(clock, "strom-probe");
  const async::Address target{address.host, address.port};
  int silent = 0;
  for (int attempt = 0; attempt < 250; ++attempt) {
    // The log has the scheme, unless the log level hides the line.
    const bool open =
        address.port != 0 && async::run_blocking(loop, [&] { return accepts_connections(loop, target); });
    std::optional<std::string> url = logged_http_url(log, log_start);
    if (url && address.port == 0) return url;
    if (open && (url || ++silent > 5))
      return (url && url->starts_with("https:") ? "https://" : "http://") + target.to_string();
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return std::nullopt;
}

}  // namespace strom::app
