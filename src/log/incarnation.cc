#include "log/incarnation.h"

#include <algorithm>
#include <set>

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::log {

using model::Incarnation;

std::string DirectoryLife::to_json() const {
  model::Json document{{"version", 1},
                       {"incarnation", life.incarnation.value},
                       {"intact_since", life.intact_since.value},
                       {"boot_id", boot_id},
                       {"synced", synced && journals == 0},
                       {"checked", checked},
                       {"stamp", stamp.value}};
  // A release that cannot replay the journals must not believe that a power loss took nothing.
  if (journals > 0) {
    document["journals"] = journals;
    document["synced_with_journals"] = synced;
  }
  if (!companions.empty()) document["companions"] = model::json_of(companions);
  return model::dump_json(document);
}

Result<DirectoryLife> DirectoryLife::parse_json(std::string_view json) {
  constexpr ErrorCode kCode = ErrorCode::kLogStorage;
  const model::Json document = STROM_TRY(model::parse_json_object(json, kCode));
  const model::JsonObject object(document, kCode, "incarnation file");
  DirectoryLife last;
  last.life.incarnation = Incarnation(STROM_TRY(object.int64("incarnation")));
  last.life.intact_since = Incarnation(STROM_TRY(object.int64("intact_since")));
  last.boot_id = STROM_TRY(object.text("boot_id"));
  last.synced = STROM_TRY(object.boolean_or("synced", false));
  last.checked = STROM_TRY(object.boolean_or("checked", false));
  last.companions = STROM_TRY(object.texts_or_none("companions"));
  last.stamp = Incarnation(STROM_TRY(object.optional_int64("stamp")).value_or(last.life.incarnation.value));
  last.journals =
      static_cast<size_t>(std::max<int64_t>(STROM_TRY(object.optional_int64("journals")).value_or(0), 0));
  if (last.journals > 0) last.synced = STROM_TRY(object.boolean_or("synced_with_journals", false));
  return last;
}

namespace {

bool is_readable(const std::optional<DirectoryLife>& last, const DirectoryStart& start) {
  const bool same_boot = last && !start.boot_id.empty() && last->boot_id == start.boot_id;
  return same_boot && !start.failed_before;
}

}  // namespace

bool has_all_that_was_written(const std::optional<DirectoryLife>& last, const DirectoryStart& start) {
  return is_readable(last, start) && last->checked;
}

DirectoryLife begin_life(const std::optional<DirectoryLife>& last, const DirectoryStart& start) {
  // What was written before is on stable storage by now.
  const bool was_synced = start.is_new || start.stopped_in_order || (last && last->synced);
  const bool intact = last && (was_synced || is_readable(last, start));

  DirectoryLife next{.boot_id = start.boot_id, .synced = was_synced && start.sync_before_ack};
  next.checked = start.is_new || start.stopped_in_order || has_all_that_was_written(last, start);
  next.life.incarnation = Incarnation(start.now.value);
  if (last) next.life.incarnation = std::max(next.life.incarnation, last->life.incarnation.next());
  next.life.intact_since = intact ? last->life.intact_since : next.life.incarnation;
  if (last) next.companions = last->companions;
  if (last) next.stamp = last->stamp;
  return next;
}

model::ServerLife server_life(const std::vector<StartedDirectory>& directories) {
  model::ServerLife server;
  std::set<std::string> missing;
  for (const StartedDirectory& one : directories) {
    missing.insert(one.life.companions.begin(), one.life.companions.end());
    server.incarnation = std::max(server.incarnation, one.life.life.incarnation);
    if (!one.is_new) server.intact_since = std::max(server.intact_since, one.life.life.intact_since);
  }
  for (const StartedDirectory& one : directories) missing.erase(one.disk_id);
  const bool all_new = server.intact_since == model::kNoIncarnation;
  if (all_new || !missing.empty()) server.intact_since = server.incarnation;
  return server;
}

}  // namespace strom::log
