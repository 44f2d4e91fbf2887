// The routes below /config and /mode.
#include "http/schemas/bodies.h"
#include "http/schemas/call.h"

namespace strom::http::schemas {

namespace {

bool is_about_mode(const Call& call) { return call.request.segments.front() == "mode"; }

// Fails with `unset`, if that is given, for a subject that inherits the setting.
Reply read_setting(Call& call, std::optional<RegistryCode> unset) {
  const bool mode = is_about_mode(call);
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  if (unset && !call.subject().empty() &&
      (mode ? state.subject().mode() : state.subject().compatibility()).empty()) {
    co_return registry_error(*unset, "subject '{}' has no {} of its own", call.subject(),
                             mode ? "mode" : "compatibility level");
  }
  co_return mode ? Json{{"mode", state.mode()}} : Json{{"compatibilityLevel", state.compatibility()}};
}

async::Task<Result<proto::AlterRegistryResponse>> write_setting(Call& call, const std::string& value) {
  proto::AlterRegistryRequest change;
  if (is_about_mode(call)) {
    change.set_mode(value);
  } else {
    change.set_compatibility(value);
  }
  change.set_force(call.flag("force"));
  return call.alter(std::move(change));
}

}  // namespace

Reply get_setting(Call& call) {
  if (call.flag("defaultToGlobal")) return read_setting(call, std::nullopt);
  return read_setting(
      call, is_about_mode(call) ? RegistryCode::kNoSubjectMode : RegistryCode::kNoSubjectCompatibility);
}

Reply put_setting(Call& call) {
  const bool mode = is_about_mode(call);
  const std::string value =
      STROM_CO_TRY(mode ? parse_mode_body(call.body) : parse_compatibility_body(call.body));
  STROM_CO_TRY(co_await write_setting(call, value));
  co_return Json{{mode ? "mode" : "compatibility", value}};
}

Reply delete_setting(Call& call) {
  Json previous = STROM_CO_TRY(co_await read_setting(call, RegistryCode::kSubjectNotFound));
  STROM_CO_TRY(co_await write_setting(call, ""));
  co_return previous;
}

}  // namespace strom::http::schemas
