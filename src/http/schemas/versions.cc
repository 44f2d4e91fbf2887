// The routes that register, look up, test and delete the versions of a subject.
#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/logging.h"
#include "http/schemas/annotations.h"
#include "http/schemas/bodies.h"
#include "http/schemas/lookup.h"
#include "model/schema_annotations.h"

namespace strom::http::schemas {

using async::Task;

namespace {

// A body without a text changes the metadata or rules of the latest version.
Status complete_text(const SubjectView& view, proto::PbRegistrySchema& schema) {
  if (!schema.text().empty()) return {};
  if (view.latest.text().empty())
    return registry_error(RegistryCode::kInvalidSchema,
                          "expected 'schema', since there is no earlier version");
  schema.set_type(view.latest.type());
  schema.set_text(view.latest.text());
  *schema.mutable_references() = view.latest.references();
  return {};
}

// Returns the versions that a new schema must be compatible with, newest first. `only` replaces the live
// ones.
Task<Result<Versions>> versions_to_compare(Call& call, const SubjectView& view,
                                           const proto::PbRegistrySchema& schema,
                                           std::optional<Versions> only) {
  const auto& stored = view.state.subject().versions();
  Versions all = only ? *std::move(only) : Versions(stored.rbegin(), stored.rend());
  const std::string& level = view.state.compatibility();
  std::erase_if(all, [&](const auto& version) { return version.deleted() || level == "NONE"; });
  if (const std::string group = json::text_member(view.config, "compatibilityGroup"); !group.empty()) {
    Versions members;
    for (size_t first = 0; first < all.size(); first += kSchemasPerRead) {
      const Versions versions = some_versions(all, first);
      const Schemas schemas = STROM_CO_TRY(co_await call.read_schemas(ids_of(versions)));
      std::ranges::copy_if(versions, std::back_inserter(members), [&](const auto& version) {
        return metadata_property(schemas.at(version.id()), group) == metadata_property(schema, group);
      });
    }
    all = std::move(members);
  }
  if (all.size() > 1 && !level.ends_with("_TRANSITIVE")) all.resize(1);
  co_return all;
}

// Fails unless the schema is valid as a new one.
Task<Result<Checked>> check_new(Call& call, const SubjectView& view, proto::PbRegistrySchema schema,
                                std::optional<Versions> only) {
  CheckRequest request;
  request.normalize = normalizes(call, view);
  request.versions = STROM_CO_TRY(co_await versions_to_compare(call, view, schema, std::move(only)));
  request.level = view.state.compatibility();
  request.lenient = json::text_member(view.config, "compatibilityPolicy") == "LENIENT";
  std::vector<std::string> released;
  if (view.is_set("validateFields")) {
    request.reserved = reserved_fields(schema);
    std::ranges::set_difference(reserved_fields(view.latest), request.reserved, std::back_inserter(released));
  }
  Checked checked = STROM_CO_TRY(co_await check(call, std::move(schema), std::move(request)));
  if (checked.opaque || (checked.invalid && json::member(view.config, "validateNewSchemas") != false))
    co_return checked.refusal();
  for (const std::string& name : released)
    checked.conflicts.push_back(fmt::format("field {} is no longer reserved", excerpt(name)));
  co_return checked;
}

// Returns the schema as it is stored.
Task<Result<proto::PbRegistrySchema>> admit_schema(Call& call, const SubjectView& view,
                                                   proto::PbRegistrySchema schema) {
  const auto& versions = view.state.subject().versions();
  const int32_t last = versions.empty() ? 0 : std::min(versions.rbegin()->version(), INT32_MAX - 1);
  inherit_annotations(schema, view.latest, view.config, last + 1);
  // The coordinator refuses the change in any other mode.
  const auto only = view.state.mode() == "READWRITE" ? std::nullopt : std::optional(Versions());
  Checked checked = STROM_CO_TRY(co_await check_new(call, view, std::move(schema), only));
  if (checked.conflicts.empty()) co_return std::move(checked.schema);
  co_return registry_error(RegistryCode::kIncompatible,
                           "the schema is incompatible with subject '{}' at level {}: {}", call.subject(),
                           view.state.compatibility(), fmt::format("{}", fmt::join(checked.conflicts, "; ")));
}

void note_problem(Checked& checked) {
  if (!checked.opaque && !model::has_decoding_rules(checked.schema.rule_set())) return;
  checked.schema.set_problem(model::undecodable_problem(
      checked.opaque ? *checked.invalid : std::string(model::kDecodingRulesProblem)));
}

// A serializer runs the rules of the response, which the version may have inherited.
Reply registration_json(Call& call, proto::PbSubjectVersion version) {
  Json json = STROM_CO_TRY(co_await call.describe(version));
  if (json.contains("metadata") || json.contains("ruleSet")) co_return json;
  Json brief{{"id", version.id()}};
  if (json.contains("warning")) brief["warning"] = json["warning"];
  co_return brief;
}

// Fails with kInvalidUpdateVersion if the subject may have changed meanwhile. A known schema needs no slot.
Task<Result<proto::PbSubjectVersion>> try_register(Call& call, proto::PbAddVersion add, Slots::Slot& slot) {
  const SubjectView view = STROM_CO_TRY(co_await read_view(call));
  proto::PbRegistrySchema given = add.schema();
  STROM_CO_TRY(complete_text(view, given));
  Checked checked = STROM_CO_TRY(co_await check(call, given, CheckRequest()));
  const Wanted wanted{checked.schema, add.version(), add.deleted() && view.imports(), /*registers=*/true};
  if (const auto known = STROM_CO_TRY(co_await find_registered(call, view, wanted))) co_return *known;
  if (slot.use_count() == 0) {
    slot = STROM_CO_TRY(co_await call.registrations.take(call.deadline, call.subject()));
    co_return Error{ErrorCode::kInvalidUpdateVersion, "the subject was busy; retry"};
  }
  if (!view.imports()) checked.schema = STROM_CO_TRY(co_await admit_schema(call, view, std::move(given)));
  note_problem(checked);
  const proto::PbRegistrySchema& schema = *add.mutable_schema() = std::move(checked.schema);
  add.set_revision(view.state.revision());
  const bool annotated =
      add.deleted() || !schema.metadata().empty() || !schema.rule_set().empty() || !schema.guid().empty();
  proto::AlterRegistryRequest change;
  *(annotated ? change.mutable_add_annotated() : change.mutable_add()) = add;
  const auto done = STROM_CO_TRY(co_await call.alter(std::move(change)));
  if (!schema.problem().empty()) {
    log_warn("registry", "stored a schema that pipelines cannot decode subject={:?} id={} reason={:?}",
             call.subject(), done.id(), schema.problem());
  }
  proto::PbSubjectVersion version;
  version.set_id(done.id());
  version.set_version(done.versions().empty() ? 0 : done.versions(0));
  co_return version;
}

}  // namespace

Reply register_schema(Call& call) {
  const proto::PbAddVersion add = STROM_CO_TRY(parse_schema_body(call.body));
  Slots::Slot slot;
  while (true) {
    const auto version = co_await try_register(call, add, slot);
    if (version.ok()) co_return co_await registration_json(call, *version);
    if (version.code() != ErrorCode::kInvalidUpdateVersion || call.deadline.passed(call.session.loop()))
      co_return version.error();
  }
}

Reply look_up_schema(Call& call) {
  proto::PbRegistrySchema given = STROM_CO_TRY(parse_schema_body(call.body)).schema();
  const SubjectView view = STROM_CO_TRY(co_await read_view(call));
  STROM_CO_TRY(find_version(view.state.subject(), model::kLatestVersion, call.flag("deleted")));
  STROM_CO_TRY(complete_text(view, given));
  given.clear_id();
  const Checked checked = STROM_CO_TRY(co_await check(call, std::move(given), CheckRequest()));
  const Wanted wanted{.schema = checked.schema, .with_deleted = call.flag("deleted")};
  const auto known = STROM_CO_TRY(co_await find_registered(call, view, wanted));
  if (known) co_return co_await call.describe(*known);
  if (checked.opaque) co_return checked.refusal();
  co_return registry_error(RegistryCode::kSchemaNotFound, "subject '{}' has no version with this schema",
                           call.subject());
}

Reply test_compatibility(Call& call) {
  proto::PbRegistrySchema given = STROM_CO_TRY(parse_schema_body(call.body)).schema();
  const SubjectView view = STROM_CO_TRY(co_await read_view(call));
  STROM_CO_TRY(complete_text(view, given));
  inherit_annotations(given, view.latest, view.config, std::nullopt);
  std::optional<Versions> only;
  if (call.request.path_parameters.contains("version")) {
    const int32_t number = STROM_CO_TRY(call.version());
    const auto version = find_version(view.state.subject(), number, false);
    // Any schema can be the first of a subject.
    if (!version.ok() && number != model::kLatestVersion) co_return version.error();
    if (version.ok()) only.emplace().push_back(*version);
  }
  const Checked checked = STROM_CO_TRY(co_await check_new(call, view, std::move(given), std::move(only)));
  Json json{{"is_compatible", checked.conflicts.empty()}};
  if (call.flag("verbose")) json["messages"] = checked.conflicts;
  co_return json;
}

Reply delete_versions(Call& call) {
  const bool one = call.request.path_parameters.contains("version");
  proto::AlterRegistryRequest change;
  change.mutable_remove()->set_permanent(call.flag("permanent"));
  if (one) change.mutable_remove()->set_version(STROM_CO_TRY(call.version()));
  const auto done = STROM_CO_TRY(co_await call.alter(std::move(change)));
  Json numbers(std::vector<int32_t>(done.versions().begin(), done.versions().end()));
  co_return one ? numbers[0] : numbers;
}

}  // namespace strom::http::schemas
