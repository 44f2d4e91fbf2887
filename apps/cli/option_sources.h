// The settings of a command's `--config` files and `-D` overrides.
#pragma once

#include <algorithm>
#include <iterator>
#include <span>
#include <string>
#include <vector>

#include "base/options.h"

namespace strom::app {

// Later settings take precedence: `defaults`, then the files in order, then the overrides.
inline Result<Options> read_options(std::span<const std::string> files,
                                    std::span<const std::string> overrides = {},
                                    std::vector<OptionSetting> defaults = {}) {
  std::vector<OptionSetting> settings = std::move(defaults);
  for (const std::string& path : files)
    std::ranges::move(STROM_TRY(read_option_file(path)), std::back_inserter(settings));
  for (const std::string& text : overrides) settings.push_back(STROM_TRY(parse_option_override(text)));
  return Options::from_settings(settings);
}

}  // namespace strom::app
