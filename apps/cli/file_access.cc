#include "cli/file_access.h"

#include <algorithm>
#include <filesystem>

#include "base/options.h"
#include "base/options_dynamic.h"
#include "fs/ownership.h"

namespace strom::app {
namespace {

// An option such as strom.security.admin.password-file only names the file with the secret.
bool holds_secret(const OptionSetting& setting) {
  return !setting.value.empty() && !setting.key.ends_with("-file") &&
         is_secret_setting(setting.key, setting.value);
}

}  // namespace

bool is_open_to_all(const std::string& path) {
  using std::filesystem::perms;
  std::error_code error;
  std::filesystem::path at = std::filesystem::canonical(path, error);
  if (error) return false;
  perms needed = std::filesystem::is_directory(at, error) ? perms::others_exec : perms::others_read;
  while (true) {
    const perms mode = std::filesystem::status(at, error).permissions();
    if (error || (mode & needed) == perms::none) return false;
    if (!at.has_relative_path()) return true;
    at = at.parent_path();
    needed = perms::others_exec;
  }
}

bool exposes_secrets(const std::string& path) {
  // A pipe cannot be read twice.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error) || !is_open_to_all(path))
    return false;
  const auto settings = read_option_file(path);
  return settings.ok() && std::ranges::any_of(*settings, holds_secret);
}

void warn_of_ownership(const std::vector<std::string>& locations) {
  for (const std::string& warning : fs::ownership_warnings(locations))
    fmt::print(stderr, "warning: {}\n", warning);
}

}  // namespace strom::app
