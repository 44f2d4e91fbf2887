// Options whose value is one of several words.
#pragma once

#include <CLI/CLI.hpp>

namespace strom::app {

// Returns a CLI::CheckedTransformer whose error lists the valid words. `words` has pairs of a word and its
// value.
template <class Words, class... Filters>
CLI::Validator choice_of(const Words& words, Filters... filters) {
  const CLI::Validator checked = CLI::CheckedTransformer(words, filters...);
  std::string valid;
  for (const auto& word : words) valid += (valid.empty() ? "" : ", ") + word.first;
  return CLI::Validator(
      [checked, valid](std::string& input) {
        return checked(input).empty() ? std::string()
                                      : "invalid value '" + input + "'; valid values: " + valid;
      },
      checked.get_description());
}

}  // namespace strom::app
