#include "strom/doctor_store.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "base/object_stores.h"
#include "cli/commands.h"
#include "cli/option_sources.h"
#include "cli/output/row_sink.h"
#include "fs/uri.h"
#include "json/json.h"
#include "objectstore/aws_transport.h"
#include "objectstore/examination.h"
#include "objectstore/s3_file_system.h"

namespace strom::app {

namespace {

using StoreOutcome = objectstore::StoreCheck::Outcome;

std::atomic<bool> is_check_interrupted = false;

// The first signal lets the check delete its files, and the second ends the process.
void interrupt_check(int number) {
  if (is_check_interrupted.exchange(true)) std::_Exit(128 + number);
}

// The given directory replaces the roots of the configuration, which may be in another store.
Result<Options> options_with_store(const StoreToCheck& store) {
  const Options given = STROM_TRY(read_options(store.configs, store.overrides));
  for (const std::string& key : given.unknown_keys()) fmt::print(stderr, "warning: unknown option {}\n", key);
  if (const std::string_view scheme = strom::fs::scheme_of(store.uri);
      !scheme.empty() && scheme != "file" && !is_object_uri(store.uri) &&
      store.uri.substr(scheme.size()).starts_with("://") && !scheme.contains('=')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--store: {}:// is not supported; expected {}, or a directory", scheme,
                      kObjectStoreSchemes);
  }
  if (!store.uri.empty())
    return given.altered({{"remote.data.dir", store.uri}, {"remote.data.dirs", std::nullopt}});
  if (given.is_set(option::kRemoteDataDir)) return given;
  return Error{ErrorCode::kInvalidConfig, "--store needs a URI, or a --config file with remote.data.dir"};
}

Result<std::unique_ptr<strom::fs::FileSystem>> open_store_to_check(async::Runtime& runtime,
                                                                   const Options& options) {
  const std::string& root = options.get(option::kRemoteDataDir);
  const std::optional<StoreKind> kind = store_kind_of(root);
  if (!kind) return strom::fs::open_file_system(runtime, root);
  objectstore::Config config =
      STROM_TRY(objectstore::Config::from(options, objectstore::process_environment, *kind));
  config.page_files = objectstore::kExaminedPageFiles;
  auto transport = STROM_TRY(objectstore::make_aws_transport(config));
  return objectstore::S3FileSystem::open(runtime, root, std::move(config), std::move(transport));
}

Status print_store_checks(Output output, const std::string& root,
                          const std::vector<objectstore::StoreCheck>& checks) {
  Json list = Json::array();
  std::string text;
  for (const objectstore::StoreCheck& check : checks) {
    std::string_view level = check.outcome == StoreOutcome::kWarning ? "warning" : "error";
    if (check.outcome == StoreOutcome::kPassed) level = "ok";
    list.push_back(
        {{"level", level}, {"check", check.name}, {"message", check.message}, {"remedy", check.remedy}});
    std::string message = check.message;
    std::ranges::replace_if(message, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
    text += fmt::format("{} [{}] {}\n", level, check.name, message);
    if (!check.remedy.empty()) text += fmt::format("    {}\n", check.remedy);
  }
  if (output == Output::kJson)
    text = json::print(Json{{"store", root}, {"checks", list}}, {.indent = 2}) + '\n';
  return write_out(stdout, text);
}

}  // namespace

CLI::Option* add_store_to_check(CLI::App& command, StoreToCheck& store) {
  CLI::Option* option =
      command
          .add_option(
              "--store", store.uri,
              "Check this bucket's prefix or directory, such as s3://bucket/prefix, with temporary files "
              "below it. Without a value, check remote.data.dir of --config.")
          ->expected(0, 1)
          ->excludes("--server");
  add_repeated(command, "--config", store.configs,
               "With --store, a server's configuration file with the store's options; may be repeated.")
      ->check(CLI::ExistingFile)
      ->needs(option);
  add_repeated(command, "-D", store.overrides,
               "With --store, set an option (key=value), taking precedence over the file; may be repeated.")
      ->needs(option);
  return option;
}

Status check_store(const StoreToCheck& store, Output output, bool strict) {
  const Options options = STROM_TRY(options_with_store(store));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  const auto files = STROM_TRY(open_store_to_check(runtime, options));
  std::signal(SIGINT, interrupt_check);
  std::signal(SIGTERM, interrupt_check);
  const std::vector<objectstore::StoreCheck> checks = async::run_blocking(loop, [&] {
    return objectstore::examine_store(runtime, *files, loop, files->root(), &is_check_interrupted);
  });
  STROM_TRY(print_store_checks(output, files->root(), checks));
  if (is_check_interrupted) return Error{ErrorCode::kStorage, "the check was interrupted"};
  const auto errors = std::ranges::count(checks, StoreOutcome::kFailed, &objectstore::StoreCheck::outcome);
  const auto warnings = std::ranges::count(checks, StoreOutcome::kWarning, &objectstore::StoreCheck::outcome);
  if (errors == 0 && (warnings == 0 || !strict)) return {};
  return make_error(ErrorCode::kInvalidConfig, "checks failed: errors={} warnings={}", errors, warnings);
}

}  // namespace strom::app
