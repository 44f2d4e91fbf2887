// CLI11. What this header defines or instantiates is compiled once, into strom_cli.
#pragma once

#include <optional>

#include <CLI/CLI.hpp>

// Nothing calls these functions. They instantiate the templates that many commands use.
namespace strom::precompiled {

template <class... Values>
void use_options(CLI::App& app, Values... values) {
  (app.add_option("", values, ""), ...);
}

inline void use_cli11(CLI::App& app, bool& flag) {
  use_options(app, std::string(), std::vector<std::string>(), int32_t{}, int64_t{}, size_t{}, 0.0,
              std::optional<std::string>(), std::optional<int32_t>(), std::optional<int64_t>());
  app.add_flag("", flag, "")->check(CLI::Range(0, 1))->check(CLI::IsMember({"a", "b"}));
}

}  // namespace strom::precompiled
