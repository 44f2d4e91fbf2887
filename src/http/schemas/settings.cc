// The routes below /config and /mode.
#include "http/schemas/annotations.h"
#include "http/schemas/bodies.h"
#include "http/schemas/call.h"

namespace strom::http::schemas {

namespace {

bool is_about_mode(const Call& call) { return call.request.segments.front() == "mode"; }

// Fails with `unset`, if that is given, for a subject that inherits all.
Reply read_setting(Call& call, std::optional<RegistryCode> unset) {
  const bool mode = is_about_mode(call);
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  const proto::PbSubject& own = state.subject();
  if (unset && !call.subject().empty() &&
      (mode ? own.mode().empty() : own.compatibility().empty() && own.config().empty())) {
    co_return registry_error(*unset, "subject '{}' has no {} of its own", call.subject(),
                             mode ? "mode" : "compatibility level");
  }
  if (mode) co_return Json{{"mode", state.mode()}};
  Json json = json::parse_or_null<Json>(unset ? own.config() : json::print(config_in_effect(state)));
  json["compatibilityLevel"] = state.compatibility();
  co_return json;
}

}  // namespace

Reply get_setting(Call& call) {
  if (call.flag("defaultToGlobal")) return read_setting(call, std::nullopt);
  return read_setting(
      call, is_about_mode(call) ? RegistryCode::kNoSubjectMode : RegistryCode::kNoSubjectCompatibility);
}

// A change of the level alone is sent in the form that an older coordinator knows.
Reply put_config(Call& call) {
  const proto::PbConfigChange given = STROM_CO_TRY(parse_config_body(call.body));
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  const Json settings = json::parse_or_null<Json>(given.settings());
  Json echo = Json::object();
  for (const auto& entry : settings.items()) {
    if (!entry.value().is_null()) echo[entry.key()] = entry.value();
  }
  proto::AlterRegistryRequest change;
  if (given.has_compatibility() && echo.empty() && state.subject().config().empty()) {
    change.set_compatibility(given.compatibility());
  } else {
    *change.mutable_config() = given;
  }
  STROM_CO_TRY(co_await call.alter(std::move(change)));
  if (given.has_compatibility()) echo["compatibility"] = given.compatibility();
  co_return echo;
}

Reply put_mode(Call& call) {
  const std::string mode = STROM_CO_TRY(parse_mode_body(call.body));
  proto::AlterRegistryRequest change;
  change.set_mode(mode);
  change.set_force(call.flag("force"));
  STROM_CO_TRY(co_await call.alter(std::move(change)));
  co_return Json{{"mode", mode}};
}

Reply delete_setting(Call& call) {
  Json previous = STROM_CO_TRY(co_await read_setting(call, RegistryCode::kSubjectNotFound));
  proto::AlterRegistryRequest change;
  if (is_about_mode(call)) {
    change.set_mode("");
  } else {
    change.set_compatibility("");
  }
  STROM_CO_TRY(co_await call.alter(std::move(change)));
  co_return previous;
}

}  // namespace strom::http::schemas
