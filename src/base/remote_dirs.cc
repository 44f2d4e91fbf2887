#include "base/remote_dirs.h"

#include <algorithm>

#include "base/object_stores.h"
#include "base/options_value.h"

namespace strom {

namespace {

std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> words;
  for (std::string_view word : split(text, ',')) {
    if (!word.empty()) words.emplace_back(word);
  }
  return words;
}

// A client gets the token of one store.
Status check_one_store(std::string_view first, const std::vector<RemoteDir>& dirs) {
  for (const RemoteDir& dir : dirs) {
    if (!is_object_uri(first)) first = dir.path;
    if (!is_object_uri(dir.path) || store_kind_of(dir.path) == store_kind_of(first)) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "remote.data.dirs: {} and {} are in different kinds of object store; expected one kind",
                      first, dir.path);
  }
  return {};
}

}  // namespace

Result<std::vector<RemoteDir>> remote_dirs(const Options& options) {
  std::vector<RemoteDir> dirs;
  for (std::string& path : words_of(options.get(option::kRemoteDataDirs))) dirs.push_back({std::move(path)});
  STROM_TRY(check_one_store(options.get(option::kRemoteDataDir), dirs));
  if (dirs.empty() || options.get(option::kRemoteDataDirsStrategy) != "weighted_round_robin") return dirs;
  const std::vector<std::string> weights = words_of(options.get(option::kRemoteDataDirsWeights));
  if (weights.size() != dirs.size()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "remote.data.dirs.weights has {} weights for the {} directories of remote.data.dirs; "
                      "expected one per directory",
                      weights.size(), dirs.size());
  }
  for (size_t i = 0; i < dirs.size(); ++i) {
    const auto weight = parse_option_value(weights[i], int32_t{0}, {.min = 0});
    if (!weight.ok())
      return make_error(ErrorCode::kInvalidConfig, "remote.data.dirs.weights: {}", weight.error().message);
    dirs[i].weight = std::get<int32_t>(*weight);
  }
  if (std::ranges::any_of(dirs, [](const RemoteDir& dir) { return dir.weight > 0; })) return dirs;
  return make_error(ErrorCode::kInvalidConfig,
                    "remote.data.dirs.weights are all 0; expected at least one positive weight");
}

}  // namespace strom
