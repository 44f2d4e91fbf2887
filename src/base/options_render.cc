#include "base/options_render.h"

#include <algorithm>
#include <array>

#include "base/options.h"
#include "base/options_defaults.h"
#include "base/options_dynamic.h"

namespace strom {
namespace {

std::string_view scope_text(OptionScope scope) {
  switch (scope) {
    case OptionScope::kServer:
      return "every server";
    case OptionScope::kCoordinator:
      return "coordinator";
    case OptionScope::kTablet:
      break;
  }
  return "tablet server";
}

constexpr std::string_view kPageHead = R"(# Configuration

Generated from `src/base/options.inc` by `./dev gen`.

    strom server [--config server.yaml] [-D key=value …]

Keys and values are Fluss's, so a Fluss configuration works. The file is UTF-8, up to 1 MiB, with one `key: value` per line: a
subset of YAML without nesting or escapes. A value may be quoted; outside quotes, every `#` starts a comment. `-D` takes
precedence over the file, and the last value of a key wins.

Startup fails on an invalid value, or on a setting that enables an unsupported feature. Fluss keys without effect in Strom are
accepted, and unknown keys are listed in one warning. With less than 3 GiB of memory, the [memory budgets](limits.md#memory)
default to smaller values than these tables give.

Options marked "dynamic" can be [changed at run time](../operations/deployment.md#dynamic-configuration).
)";

// The page lists these first, in this order.
constexpr auto kCommonOptionRows = std::to_array<size_t>({option::kDefaults.row,
                                                          option::kBindListeners.row,
                                                          option::kAdvertisedListeners.row,
                                                          option::kInternalListenerName.row,
                                                          option::kTabletServerId.row,
                                                          option::kTabletServerRack.row,
                                                          option::kEtcdEndpoints.row,
                                                          option::kEtcdMembers.row,
                                                          option::kDataDir.row,
                                                          option::kRemoteDataDir.row,
                                                          option::kBackupDir.row,
                                                          option::kS3Endpoint.row,
                                                          option::kS3Region.row,
                                                          option::kS3AccessKey.row,
                                                          option::kS3SecretKey.row,
                                                          option::kS3RoleArn.row,
                                                          option::kDefaultBucketNumber.row,
                                                          option::kDefaultReplicationFactor.row,
                                                          option::kMinInSyncReplicas.row,
                                                          option::kSyncBeforeAck.row,
                                                          option::kDatalakeFormat.row,
                                                          option::kLakeTiering.row,
                                                          option::kKafkaEnabled.row,
                                                          option::kHttpListen.row,
                                                          option::kPostgresListen.row,
                                                          option::kSecurityProtocolMap.row,
                                                          option::kSslEnabledListeners.row,
                                                          option::kSslCertificatePath.row,
                                                          option::kSslKeyPath.row,
                                                          option::kAuthorizerEnabled.row,
                                                          option::kSuperUsers.row,
                                                          option::kAdminPasswordFile.row});

std::string options_table_head(std::string_view title) {
  return fmt::format(
      "\n## {}\n\n| Key | Default | Valid values | Read by | Description |\n|---|---|---|---|---|\n", title);
}

std::string options_table_row(const OptionRow& row) {
  std::string value = row.default_text.empty() ? "not set" : fmt::format("`{}`", row.default_text);
  if (const SwitchedDefault* switched = find_switched_default(row.key))
    value += fmt::format("; `{}` with `strom.defaults`", switched->value);
  return fmt::format("| `{}` | {} | {} | {}{} | {} |\n", row.key, value,
                     allowed_values(row.kind, row.constraint), scope_text(row.scope),
                     is_dynamic_option(row.key) ? ", dynamic" : "", row.description);
}

}  // namespace

std::string render_sample_config() {
  std::string text =
      "# Strom options and their defaults. One `key: value` per line; a hash starts a comment.\n";
  for (const OptionRow& row : option_rows()) {
    text += fmt::format("\n# {} Valid values: {}.\n# {}: {}\n", row.description,
                        allowed_values(row.kind, row.constraint), row.key, row.default_text);
  }
  return text;
}

std::string render_options_markdown() {
  std::string text = std::string(kPageHead) + options_table_head("Common options");
  for (const size_t row : kCommonOptionRows) text += options_table_row(option_rows()[row]);
  text += options_table_head("Other options");
  for (size_t row = 0; row < option::kRowCount; ++row) {
    if (std::ranges::count(kCommonOptionRows, row) == 0) text += options_table_row(option_rows()[row]);
  }
  return text;
}

}  // namespace strom
