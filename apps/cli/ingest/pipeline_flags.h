// The flags that define a pipeline, shared by `strom ingest create` and `strom ingest alter`.
#pragma once

#include <CLI/CLI.hpp>

#include "cli/ingest/rule_flags.h"
#include "cli/login/login.h"
#include "model/pipeline.h"

namespace strom::app {

struct PipelineFlags {
  std::optional<std::string> from;
  std::optional<std::string> database;
  std::optional<std::string> buckets;
  std::vector<std::string> tables, topics, exclude, set, unset, kafka_properties;
  bool clear_excludes = false;
  model::Properties settings;  // an empty value removes the setting
  RuleFlags rules;
};

// `command` must have the login flags. --password-file becomes the source's, and --login-password-file takes
// its place.
void add_pipeline_flags(CLI::App& command, PipelineFlags& flags, LoginArguments& login);
// Returns `pipeline` with what the flags change, once it is valid.
Result<model::Pipeline> apply_pipeline_flags(const PipelineFlags& flags, model::Pipeline pipeline);

}  // namespace strom::app
