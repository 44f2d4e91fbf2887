#include "strom/cluster/local_security.h"

#include <cstring>

#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/options_dynamic.h"
#include "cli/login/login.h"
#include "process/descriptor.h"
#include "server/cluster/server_tls.h"
#include "tls/issuer.h"

namespace strom::app {
namespace {

using std::filesystem::path;

constexpr std::chrono::days kLocalCertificateValidity{10 * 365};

// Through a temporary file, so that an interrupted start leaves no partial file.
Status write_private_file(const path& target, std::string_view text) {
  const std::string temporary = target.string() + ".tmp";
  ::unlink(temporary.c_str());
  const process::Descriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() >= 0 && ::write(file.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      ::rename(temporary.c_str(), target.c_str()) == 0) {
    return {};
  }
  return make_error(ErrorCode::kInvalidConfig, "failed to write {}: {}", target.string(),
                    std::strerror(errno));
}

bool file_is_present(const path& file) {
  std::error_code ignored;
  return std::filesystem::exists(file, ignored);
}

Result<std::string> stored_password(const path& file) {
  if (!file_is_present(file)) {
    uint8_t random[16];
    if (::getrandom(random, sizeof(random), 0) != sizeof(random))
      return make_error(ErrorCode::kInvalidConfig, "failed to generate a password: {}", std::strerror(errno));
    STROM_TRY(write_private_file(file, to_hex(random) + "\n"));
  }
  return read_password_file(file);
}

// The CA's key is not stored, so trusting this CA trusts nothing but this cluster.
Status create_local_certificates(const path& home, const std::string& name, std::string_view ca_file) {
  if (file_is_present(home / (name + ".pem"))) return {};
  const tls::Identity authority = STROM_TRY(tls::make_authority(
      name == "etcd" ? "Strom local etcd CA" : "Strom local cluster CA", kLocalCertificateValidity));
  const tls::Identity server =
      STROM_TRY(tls::issue(authority, name, {"localhost", "127.0.0.1", "::1"}, kLocalCertificateValidity));
  STROM_TRY(write_private_file(home / ca_file, authority.certificate));
  STROM_TRY(write_private_file(home / (name + ".key"), server.key));
  return write_private_file(home / (name + ".pem"), server.certificate);
}

// etcd admits every certificate of its CA, so that CA signs nothing else.
Result<std::vector<OptionSetting>> secure_local_store(const path& home, bool uses_etcd) {
  if (!uses_etcd) {
    const std::string password = STROM_TRY(stored_password(home / "zookeeper.password"));
    return std::vector<OptionSetting>{{"strom.zookeeper.digest.password", password, "--secure"}};
  }
  STROM_TRY(create_local_certificates(home, "etcd", "etcd-ca.pem"));
  return std::vector<OptionSetting>{{"strom.etcd.ssl.ca.path", home / "etcd-ca.pem", "--secure"},
                                    {"strom.etcd.ssl.certificate.path", home / "etcd.pem", "--secure"},
                                    {"strom.etcd.ssl.key.path", home / "etcd.key", "--secure"}};
}

Result<std::string> config_line(const OptionSetting& setting) {
  for (const std::string_view quote : {"", "'", "\""}) {
    std::string line = fmt::format("{0}: {1}{2}{1}\n", setting.key, quote, setting.value);
    const auto parsed = parse_option_lines(line, "");
    if (parsed.ok() && parsed->size() == 1 && parsed->front().value == setting.value) return line;
  }
  return make_error(
      ErrorCode::kInvalidConfig,
      "the value of {} cannot be written to server.yaml; avoid line breaks, and '#' together with quotes",
      setting.key);
}

}  // namespace

bool is_secured_cluster(const path& directory) { return file_is_present(cluster_profiles_file(directory)); }

path cluster_profiles_file(const path& directory) { return directory / "security/profiles"; }

Result<std::vector<OptionSetting>> secure_cluster(const path& directory, const std::string& address,
                                                  bool uses_etcd) {
  const path home = directory / "security";
  if (::mkdir(home.c_str(), 0700) != 0 && errno != EEXIST)
    return make_error(ErrorCode::kInvalidConfig, "failed to create {}: {}", home.string(),
                      std::strerror(errno));
  STROM_TRY(create_local_certificates(home, "server", "ca.pem"));
  STROM_TRY(stored_password(home / "admin.password"));
  const std::string password = STROM_TRY(stored_password(home / "server.password"));
  std::vector<OptionSetting> settings = STROM_TRY(secure_local_store(home, uses_etcd));
  STROM_TRY(write_private_file(
      cluster_profiles_file(directory),
      fmt::format("[default]\nserver = {}\ntls-ca = ca.pem\nuser = admin\npassword-file = admin.password\n",
                  address)));
  const std::pair<std::string, std::string> values[] = {
      {"security.ssl.enabled.listeners", "FLUSS"},
      {"security.ssl.certificate.path", home / "server.pem"},
      {"security.ssl.key.path", home / "server.key"},
      {"security.ssl.ca.path", home / "ca.pem"},
      {"security.protocol.map", "FLUSS:SASL"},
      {"security.sasl.plain.jaas.config",
       fmt::format("org.apache.fluss.security.auth.sasl.plain.PlainLoginModule required user_server=\"{}\";",
                   password)},
      {"client.security.protocol", "SASL"},
      {"client.security.sasl.username", "server"},
      {"client.security.sasl.password", password},
      {"authorizer.enabled", "true"},
      {"strom.security.admin.password-file", home / "admin.password"}};
  for (const auto& [key, value] : values) settings.push_back({key, value, "--secure"});
  return settings;
}

Result<std::vector<OptionSetting>> take_security_options(std::vector<std::string>& options) {
  std::vector<OptionSetting> taken;
  std::vector<std::string> others;
  for (const std::string& text : options) {
    OptionSetting setting = STROM_TRY(parse_option_override(text));
    const std::string& key = setting.key;
    if (!is_secret_option(key) && !key.starts_with("security.") && !key.starts_with("client.security.")) {
      others.push_back(text);
      continue;
    }
    std::error_code ignored;
    if ((key.ends_with(".path") || key.ends_with("-file")) && !setting.value.empty())
      setting.value = std::filesystem::absolute(setting.value, ignored);
    taken.push_back(std::move(setting));
  }
  options = std::move(others);
  return taken;
}

Status write_server_config(const path& target, const std::vector<OptionSetting>& settings) {
  std::string text;
  for (const OptionSetting& setting : settings) text += STROM_TRY(config_line(setting));
  return write_private_file(target, text);
}

Result<rpc::ClientSecurity> server_login(const path& config) {
  std::vector<OptionSetting> settings = STROM_TRY(read_option_file(config));
  std::erase_if(settings, [](const OptionSetting& setting) {
    return !setting.key.contains("security.") && !setting.key.contains("listener");
  });
  const Options options = STROM_TRY(Options::from_settings(settings));
  return STROM_TRY(server::ServerTls::open(options, MetricRegistry().scope("unused")))->peer_security();
}

}  // namespace strom::app
