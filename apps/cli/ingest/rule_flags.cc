#include "cli/ingest/rule_flags.h"

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "cli/commands.h"
#include "model/pipeline_rules.h"

namespace strom::app {

using model::TableRule;
namespace setting = model::pipeline_setting;

namespace {

struct RuleFlag {
  std::string_view key;
  const char* type;
  const char* help;
  bool takes_list = false;
};
constexpr auto kRuleFlags = std::to_array<RuleFlag>({
    {setting::kKey, "TABLE=COLUMNS",
     "Comma-separated columns that identify the rows of a table without a key; may be repeated."},
    {setting::kAppendOnly, "TABLE",
     "Table whose inserts go to a log table, so it needs no key; may be repeated.", true},
    {setting::kExcludeColumns, "TABLE.COLUMN", "Column whose values are left out; may be repeated.", true},
    {setting::kIncludeColumns, "TABLE.COLUMN",
     "Column to mirror, which leaves out the unlisted columns of its table; may be repeated.", true},
    {setting::kColumnType, "TABLE.COLUMN=TYPE",
     "Type of a column in its target, such as 'fees.amount=DECIMAL(38,15)'; may be repeated."},
    {setting::kNullBadValues, "TABLE.COLUMN",
     "Column that stores null for a value that it cannot hold; may be repeated.", true},
});

std::string rule_label(const TableRule& rule) {
  return fmt::format("{}:{}", rule.flag, model::split_rule(rule.text, '=').front());
}

Status remove_rule(std::string_view label, std::vector<TableRule>& rules) {
  const std::string_view wanted = model::split_rule(label, '=').front();
  if (std::erase_if(rules, [&](const TableRule& rule) { return rule_label(rule) == wanted; }) > 0) return {};
  std::vector<std::string> labels;
  std::ranges::transform(rules, std::back_inserter(labels), rule_label);
  if (labels.empty()) labels.emplace_back("none");
  return make_error(ErrorCode::kInvalidConfig, "--remove-rule: rule '{}' not found; the pipeline has {}",
                    excerpt(label), fmt::join(labels, ", "));
}

Status add_rules(const RuleFlag& flag, std::string_view text, std::vector<TableRule>& rules) {
  for (const std::string_view part : flag.takes_list ? model::split_rule(text, ',') : std::vector{text}) {
    TableRule added = STROM_TRY(TableRule::parse(flag.key, part));
    const auto same = std::ranges::find_if(rules, [&](const TableRule& rule) {
      return rule.flag == added.flag && rule.table == added.table && rule.column == added.column;
    });
    // A rule without a value keeps its spelling, by which the coordinator recognizes an exclusion.
    if (same != rules.end() && flag.takes_list) continue;
    if (same != rules.end()) rules.erase(same);
    rules.push_back(std::move(added));
  }
  return {};
}

}  // namespace

void add_rule_flags(CLI::App& command, RuleFlags& flags) {
  for (const RuleFlag& flag : kRuleFlags) {
    add_repeated(command, fmt::format("--{}", flag.key), flags.added[flag.key], flag.help)
        ->type_name(flag.type)
        ->group(kDatabaseFlagGroup);
  }
  if (command.get_name() == "create") return;
  add_repeated(command, "--remove-rule", flags.removed,
               "Earlier rule to remove, such as exclude-columns:users.ssn or key:events; may be repeated.")
      ->type_name("FLAG:NAME")
      ->group(kDatabaseFlagGroup);
}

Status apply_rule_flags(const RuleFlags& flags, model::Pipeline& pipeline) {
  std::vector<TableRule> rules = STROM_TRY(model::PipelineRules::parse(pipeline)).rules;
  for (const std::string& label : flags.removed) STROM_TRY(remove_rule(label, rules));
  for (const RuleFlag& flag : kRuleFlags) {
    for (const std::string& text : flags.added.at(flag.key)) STROM_TRY(add_rules(flag, text, rules));
    std::string lines;
    for (const TableRule& rule : rules) {
      if (rule.flag == flag.key) lines += (lines.empty() ? "" : "\n") + rule.text;
    }
    if (lines.empty())
      pipeline.settings.erase(flag.key);
    else
      pipeline.settings.set(flag.key, lines);
  }
  return {};
}

Status check_has_exclusions(const RuleFlags& flags, const model::Pipeline& existing) {
  std::vector<TableRule> rules = STROM_TRY(model::PipelineRules::parse(existing)).rules;
  const size_t known = rules.size();
  for (const RuleFlag& flag : kRuleFlags) {
    if (flag.key != setting::kExcludeColumns && flag.key != setting::kIncludeColumns) continue;
    for (const std::string& text : flags.added.at(flag.key)) STROM_TRY(add_rules(flag, text, rules));
  }
  if (rules.size() == known) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "pipeline {0} already exists without --{2} {1}; add it with `strom ingest alter {0}`",
                    existing.name, rules[known].text, rules[known].flag);
}

}  // namespace strom::app
