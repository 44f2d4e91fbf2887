#include "cli/login/profile_file.h"

#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include "process/descriptor.h"
#include "rpc/client_security.h"

namespace strom::app {
namespace {

std::filesystem::path path_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// Empty without a home directory.
std::filesystem::path default_profiles_path() {
  if (const auto config = path_variable("XDG_CONFIG_HOME"); !config.empty()) return config / "strom/profiles";
  const std::filesystem::path home = path_variable("HOME");
  return home.empty() ? home : home / ".config/strom/profiles";
}

Error unreadable_profiles(const std::string& path, std::string_view reason) {
  return make_error(ErrorCode::kInvalidConfig, "failed to read the profiles file {}: {}", path, reason);
}

// Whoever can write the file can redirect a password to another server.
Status check_profile_permissions(const struct stat& facts, const std::string& path, bool secrets) {
  if (facts.st_uid != ::geteuid() && facts.st_uid != 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the profiles file {} belongs to user ID {}; expected {} or root", path, facts.st_uid,
                      ::geteuid());
  }
  if ((facts.st_mode & (secrets ? 066 : 022)) == 0) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "the profiles file {} has mode {:04o}, so other users can {}; run `chmod 600 {}`", path,
                    facts.st_mode & 07777, (facts.st_mode & 022) != 0 ? "change it" : "read its passwords",
                    path);
}

Result<Profiles> read_profiles(const std::string& path) {
  const process::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat facts{};
  if (file.get() < 0 || ::fstat(file.get(), &facts) != 0)
    return unreadable_profiles(path, std::strerror(errno));
  if (!S_ISREG(facts.st_mode)) return unreadable_profiles(path, "not a regular file");
  std::string text;
  char block[4096];
  while (text.size() <= kMaxProfilesBytes) {
    const ssize_t count = ::read(file.get(), block, sizeof(block));
    if (count < 0) return unreadable_profiles(path, std::strerror(errno));
    if (count == 0) break;
    text.append(block, static_cast<size_t>(count));
  }
  Profiles profiles = STROM_TRY(parse_profiles(text, path));
  STROM_TRY(check_profile_permissions(facts, path, has_secrets(profiles)));
  return profiles;
}

Status translate_fluss_keys(Profile& profile) {
  const rpc::ClientSecurity security = STROM_TRY(rpc::parse_client_security(profile));
  const Profile translated{{"user", security.user},
                           {"password", security.password},
                           {"sasl-mechanism", security.user.empty() ? "" : security.mechanism},
                           {"tls", security.tls ? "true" : ""},
                           {"tls-ca", security.ca_file},
                           {"tls-cert", security.certificate_file},
                           {"tls-key", security.key_file},
                           {"tls-key-password", security.key_password}};
  for (const auto& [key, value] : translated) {
    if (!value.empty()) profile.emplace(key, value);
  }
  return {};
}

void resolve_profile_paths(Profile& profile, const std::filesystem::path& directory) {
  for (const char* key : {"password-file", "tls-ca", "tls-cert", "tls-key"}) {
    const auto found = profile.find(key);
    if (found == profile.end() || found->second.empty()) continue;
    std::string& path = found->second;
    path = path.starts_with("~/") ? path_variable("HOME") / path.substr(2) : directory / path;
  }
}

}  // namespace

Result<std::optional<Profile>> load_profile(const std::string& name) {
  const std::filesystem::path named = path_variable("STROM_PROFILES_FILE");
  const std::filesystem::path path = named.empty() ? default_profiles_path() : named;
  std::error_code ignored;
  if (name.empty() && named.empty() && !std::filesystem::exists(path, ignored))
    return std::optional<Profile>();
  if (path.empty())
    return make_error(ErrorCode::kInvalidConfig, "$HOME is not set; set $STROM_PROFILES_FILE");
  Profiles profiles = STROM_TRY(read_profiles(path));
  const auto found = profiles.find(name.empty() ? "default" : name);
  if (found == profiles.end()) {
    if (name.empty()) return std::optional<Profile>();
    std::vector<std::string> names;
    for (const auto& [other, profile] : profiles) names.push_back(other);
    return make_error(ErrorCode::kInvalidConfig, "profile '{}' not found in {}; valid values: {}", name,
                      path.string(), fmt::join(names, ", "));
  }
  if (const Status translated = translate_fluss_keys(found->second); !translated.ok()) {
    return in_context(translated.error(), "profile {} in {}", found->first, path.string());
  }
  resolve_profile_paths(found->second, std::filesystem::absolute(path, ignored).parent_path());
  return std::optional(std::move(found->second));
}

}  // namespace strom::app
