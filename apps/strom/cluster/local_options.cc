#include "strom/cluster/local_options.h"

#include <algorithm>
#include <array>
#include <string>

#include "fs/uri.h"
#include "strom/cluster/local_security.h"

namespace strom::app {

namespace {

constexpr int kMostLocalReplicas = 3;

// The warehouse of a catalog with a URI is a name.
bool names_local_file(const OptionSetting& setting, const std::vector<OptionSetting>& all) {
  constexpr auto kSuffixes =
      std::to_array<std::string_view>({".dir", ".path", ".file", "-file", ".etcd.executable"});
  const std::string& key = setting.key;
  if (setting.value.empty() || !strom::fs::scheme_of(setting.value).empty()) return false;
  if (key.ends_with(".warehouse")) {
    const std::string uri = key.substr(0, key.rfind('.')) + ".uri";
    return std::ranges::find(all, uri, &OptionSetting::key) == all.end();
  }
  return std::ranges::any_of(kSuffixes, [&key](std::string_view suffix) { return key.ends_with(suffix); });
}

}  // namespace

std::filesystem::path kept_options_file(const std::filesystem::path& directory) {
  return directory / "options.yaml";
}

Result<std::vector<OptionSetting>> open_kept_options(const std::filesystem::path& directory) {
  std::error_code ignored;
  const std::filesystem::path file = kept_options_file(directory);
  if (!std::filesystem::exists(file, ignored)) {
    std::vector<OptionSetting> earlier;
    if (std::filesystem::exists(directory / "coordinator/server.yaml", ignored))
      earlier = {{"default.replication.factor", "1", ""}, {"strom.lake.tiering", "external", ""}};
    STROM_TRY(write_server_config(file, earlier));
  }
  return read_option_file(file);
}

Result<std::vector<OptionSetting>> with_given_options(std::vector<OptionSetting> kept,
                                                      const LocalCluster& cluster) {
  if (!cluster.config.empty()) {
    for (OptionSetting& line : STROM_TRY(read_option_file(cluster.config))) kept.push_back(std::move(line));
  }
  for (const std::string& text : cluster.options) kept.push_back(STROM_TRY(parse_option_override(text)));
  std::vector<OptionSetting> merged;
  for (OptionSetting setting : kept) {
    std::error_code ignored;
    if (names_local_file(setting, kept)) setting.value = std::filesystem::absolute(setting.value, ignored);
    const auto same = std::ranges::find(merged, setting.key, &OptionSetting::key);
    if (same == merged.end()) {
      merged.push_back(std::move(setting));
    } else {
      *same = std::move(setting);
    }
  }
  return merged;
}

std::vector<OptionSetting> local_defaults(int tablet_servers) {
  return {{"default.replication.factor", std::to_string(std::min(tablet_servers, kMostLocalReplicas)), ""},
          {"strom.lake.tiering", "builtin", ""}};
}

}  // namespace strom::app
