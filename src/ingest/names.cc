#include "ingest/names.h"

#include <algorithm>

#include "base/crc32c.h"
#include "model/pipeline_rules.h"
#include "model/source_names.h"

namespace strom::ingest {

namespace {

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

}  // namespace

bool matches_pattern(std::string_view pattern, const SourceName& name) {
  return model::matches_table_pattern(pattern, {name.schema, name.table});
}

bool selects_table(const model::Pipeline& pipeline, const SourceName& name) {
  const auto matches = [&](const std::string& pattern) { return matches_pattern(pattern, name); };
  return (pipeline.include.empty() || std::ranges::any_of(pipeline.include, matches)) &&
         std::ranges::none_of(pipeline.exclude, matches);
}

bool selects_exactly(const model::Pipeline& pipeline, const SourceName& name) {
  return std::ranges::any_of(pipeline.include, [&](const std::string& pattern) {
    return !pattern.contains('*') && matches_pattern(pattern, name);
  });
}

std::string target_name(std::string_view wanted, const std::vector<model::PipelineTable>& taken) {
  std::string stem = model::target_stem(wanted);
  const bool recognizable =
      wanted.size() <= model::kMaxTargetStem && std::ranges::any_of(wanted, is_letter_or_digit);
  const auto is_free = [&](const std::string& name) {
    return std::ranges::find(taken, name, &model::PipelineTable::table) == taken.end();
  };
  if (recognizable && is_free(stem)) return stem;
  for (uint32_t hash = crc32c(as_bytes(wanted));; ++hash) {
    if (std::string name = fmt::format("{}_{:08x}", stem, hash); is_free(name)) return name;
  }
}

std::string target_name(const SourceName& name, const model::SourceUrl& url,
                        const std::vector<model::PipelineTable>& known) {
  const auto found = std::ranges::find(known, name.to_string(), &model::PipelineTable::source);
  if (found != known.end()) return found->table;
  const bool plain = name.schema == (url.kind == model::PipelineSource::kPostgres ? "public" : url.database);
  return target_name(plain ? name.table : name.to_string(), known);
}

std::string name_before_aside(const std::string& name) {
  const std::string stem = name.substr(0, name.find_last_not_of("0123456789") + 1);
  return stem.ends_with(kAsideSuffix) ? stem.substr(0, stem.size() - kAsideSuffix.size()) : name;
}

}  // namespace strom::ingest
