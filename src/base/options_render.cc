#include "base/options_render.h"

#include "base/options.h"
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
default to smaller values than this table gives.

Options marked "dynamic" can be [changed at run time](../operations/deployment.md#dynamic-configuration).

| Key | Default | Valid values | Read by | Description |
|---|---|---|---|---|
)";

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
  std::string text(kPageHead);
  for (const OptionRow& row : option_rows()) {
    const std::string value = row.default_text.empty() ? "not set" : fmt::format("`{}`", row.default_text);
    text += fmt::format("| `{}` | {} | {} | {}{} | {} |\n", row.key, value,
                        allowed_values(row.kind, row.constraint), scope_text(row.scope),
                        is_dynamic_option(row.key) ? ", dynamic" : "", row.description);
  }
  return text;
}

}  // namespace strom
