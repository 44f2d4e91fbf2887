#include "ingest/postgres/keys.h"

#include <algorithm>

#include "base/crc32c.h"

namespace strom::ingest::postgres {

uint32_t KeyCandidate::hash() const {
  uint32_t hash = 0;
  for (const std::string& column : columns) hash = crc32c(as_bytes(column + '\0'), hash);
  return hash;
}

bool LoggedColumns::supports(const KeyCandidate& key) const {
  return full || (!has_rows && columns.empty()) || std::ranges::is_permutation(columns, key.columns);
}

bool TableKeys::is_logged(const KeyCandidate& key) const {
  // The first partition would have no replica identity, because only a primary key is one by default.
  if (std::ranges::none_of(members, &LoggedColumns::has_rows) && key.origin != KeyOrigin::kPrimary)
    return false;
  return std::ranges::all_of(members, [&](const LoggedColumns& member) { return member.supports(key); });
}

KeyCandidate TableKeys::named(const std::vector<std::string>& columns) const {
  for (KeyCandidate index : indexes) {
    if (!std::ranges::is_permutation(index.columns, columns)) continue;
    if (index.origin != KeyOrigin::kPrimary) index.origin = KeyOrigin::kNamed;
    return index;
  }
  return {.origin = KeyOrigin::kNamed, .columns = columns, .nullable = true};
}

std::optional<KeyCandidate> TableKeys::choose(uint32_t earlier) const {
  std::optional<KeyCandidate> best;
  const auto rank = [&](const KeyCandidate& key) {
    return key.deferrable || !is_logged(key) ? 0 : key.hash() == earlier ? 2 : 1;
  };
  for (const KeyCandidate& key : indexes) {
    if (key.nullable || (key.deferrable && key.origin != KeyOrigin::kPrimary)) continue;
    if (!best || rank(key) > rank(*best)) best = key;
  }
  return best;
}

std::string TableKeys::statements_to_log(const KeyCandidate& key) const {
  constexpr size_t kMaxStatements = 5;
  const bool uses_index = members.size() == 1 && !key.sql_index.empty() && !key.nullable;
  const std::string identity = key.origin == KeyOrigin::kPrimary ? "DEFAULT"
                               : uses_index                      ? "USING INDEX " + key.sql_index
                                                                 : "FULL";
  std::vector<std::string> statements;
  for (const LoggedColumns& member : members) {
    if (!member.supports(key) && statements.size() < kMaxStatements)
      statements.push_back(fmt::format("ALTER TABLE {} REPLICA IDENTITY {};", member.sql_name, identity));
  }
  return fmt::to_string(fmt::join(statements, " "));
}

}  // namespace strom::ingest::postgres
