// The flags that name the schema registry of a topic's producers.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace strom::app {

struct RegistryArguments {
  std::string url;  // empty for the built-in registry
  std::string credentials_file;
  std::string ca_file;
};

inline void add_registry_options(CLI::App& command, RegistryArguments& arguments) {
  CLI::Option* url =
      command
          .add_option("--registry", arguments.url,
                      "Schema registry that the topic's producers use. Default: the built-in one.")
          ->option_text("URL");
  command
      .add_option("--registry-credentials-file", arguments.credentials_file,
                  "File with USER:PASSWORD for --registry.")
      ->option_text("FILE")
      ->needs(url);
  command.add_option("--registry-ca-file", arguments.ca_file, "PEM file with the CA of --registry.")
      ->option_text("FILE")
      ->needs(url);
}

}  // namespace strom::app
