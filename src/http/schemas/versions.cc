// The routes that register, look up, test and delete the versions of a subject.
#include <fmt/ranges.h>

#include "base/display_text.h"
#include "http/schemas/bodies.h"
#include "http/schemas/call.h"
#include "model/json.h"

namespace strom::http::schemas {

using async::Task;

namespace {

using Versions = std::vector<proto::PbSubjectVersion>;

struct Checked {
  proto::PbRegistrySchema schema;  // as it would be stored
  std::vector<std::string> conflicts = {};
};

// Returns the versions that a new schema must be compatible with, newest first.
Versions versions_to_compare(const proto::ReadRegistryResponse& state) {
  Versions versions(state.subject().versions().rbegin(), state.subject().versions().rend());
  std::erase_if(versions,
                [&](const auto& version) { return version.deleted() || state.compatibility() == "NONE"; });
  if (versions.size() > 1 && !state.compatibility().ends_with("_TRANSITIVE")) versions.resize(1);
  return versions;
}

// A soft-deleted version can be referred to, so that the schemas which already do can be looked up and
// imported.
Task<Status> resolve_reference(Call& call, proto::PbSchemaReference& reference) {
  const auto state = STROM_CO_TRY(co_await call.read_subject(reference.subject()));
  const auto version = find_version(state.subject(), reference.version(), reference.version() > 0);
  if (!version.ok()) {
    co_return registry_error(RegistryCode::kInvalidSchema, "invalid reference '{}': {}",
                             excerpt(reference.name()), model::registry_failure(version.error()).message);
  }
  reference.set_version(version->version());
  reference.set_id(version->id());
  co_return Status();
}

Json check_document(const proto::PbRegistrySchema& schema) {
  Json json{{"schemaType", schema.type()},
            {"schema", schema.serialized().empty() ? schema.text() : schema.serialized()}};
  for (const proto::PbSchemaReference& one : schema.references())
    json["references"].push_back({{"name", one.name()}, {"id", one.id()}});
  return json;
}

Result<Checked> read_check_output(std::string_view output, proto::PbRegistrySchema schema) {
  const Json json = STROM_TRY(model::parse_json_object(output, ErrorCode::kUnknownServerError));
  const model::JsonObject result(json, ErrorCode::kUnknownServerError, "output of strom-lake check-schema");
  if (const auto error = STROM_TRY(result.optional_text("error")))
    return registry_error(RegistryCode::kInvalidSchema, "invalid {} schema: {}", schema.type(), *error);
  Checked checked{std::move(schema)};
  checked.schema.set_text(STROM_TRY(result.text("text")));
  checked.schema.set_serialized(STROM_TRY(result.text("serialized")));
  checked.schema.set_fingerprint(STROM_TRY(result.text("fingerprint")));
  checked.conflicts = STROM_TRY(result.texts("conflicts"));
  return checked;
}

Task<Result<Checked>> check(Call& call, proto::PbRegistrySchema schema, Versions versions,
                            std::string level) {
  std::vector<int32_t> ids;
  for (proto::PbSchemaReference& reference : *schema.mutable_references()) {
    STROM_CO_TRY(co_await resolve_reference(call, reference));
    ids.push_back(reference.id());
  }
  Json input{{"candidate", check_document(schema)}, {"compatibility", versions.empty() ? "NONE" : level}};
  for (const proto::PbSubjectVersion& version : versions) {
    ids.push_back(version.id());
    input["versions"].push_back({{"version", version.version()}, {"id", version.id()}});
  }
  for (const auto& [id, other] : STROM_CO_TRY(co_await call.read_schemas(std::move(ids))))
    input["schemas"][std::to_string(id)] = check_document(other);
  const std::string output = STROM_CO_TRY(co_await call.checker.run(model::dump_json(input), call.deadline));
  co_return read_check_output(output, std::move(schema));
}

// Returns the newest version that has the schema, and the ID and version number if these are given.
const proto::PbSubjectVersion* find_equal(const proto::PbSubject& subject, const proto::PbAddVersion& wanted,
                                          bool with_deleted) {
  const proto::PbSubjectVersion* found = nullptr;
  for (const proto::PbSubjectVersion& version : subject.versions()) {
    if (version.fingerprint() == wanted.schema().fingerprint() && (with_deleted || !version.deleted()) &&
        (wanted.schema().id() == 0 || wanted.schema().id() == version.id()) &&
        (wanted.version() == 0 || wanted.version() == version.version())) {
      found = &version;
    }
  }
  return found;
}

// Fails with kInvalidUpdateVersion if the subject may have changed meanwhile. A known schema needs no slot.
Task<Result<int32_t>> try_register(Call& call, proto::PbAddVersion add, Slots::Slot& slot) {
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  const proto::PbRegistrySchema given = add.schema();
  *add.mutable_schema() = STROM_CO_TRY(co_await check(call, given, {}, "")).schema;
  if (const auto* known = find_equal(state.subject(), add, false)) co_return known->id();
  if (slot.use_count() == 0) {
    slot = STROM_CO_TRY(co_await call.registrations.take(call.deadline, call.subject()));
    co_return Error{ErrorCode::kInvalidUpdateVersion, "the subject was busy; retry"};
  }
  Versions versions = state.mode() == "READWRITE" ? versions_to_compare(state) : Versions();
  Checked checked = STROM_CO_TRY(co_await check(call, given, std::move(versions), state.compatibility()));
  if (!checked.conflicts.empty()) {
    co_return registry_error(RegistryCode::kIncompatible,
                             "the schema is incompatible with subject '{}' at level {}: {}", call.subject(),
                             state.compatibility(), fmt::format("{}", fmt::join(checked.conflicts, "; ")));
  }
  *add.mutable_schema() = std::move(checked.schema);
  add.set_revision(state.revision());
  proto::AlterRegistryRequest change;
  *change.mutable_add() = std::move(add);
  co_return STROM_CO_TRY(co_await call.alter(std::move(change))).id();
}

}  // namespace

Reply register_schema(Call& call) {
  const proto::PbAddVersion add = STROM_CO_TRY(parse_schema_body(call.body));
  Slots::Slot slot;
  while (true) {
    const Result<int32_t> id = co_await try_register(call, add, slot);
    if (id.ok()) co_return Json{{"id", *id}};
    if (id.code() != ErrorCode::kInvalidUpdateVersion || call.deadline.passed(call.session.loop()))
      co_return id.error();
  }
}

Reply look_up_schema(Call& call) {
  const proto::PbAddVersion given = STROM_CO_TRY(parse_schema_body(call.body));
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  STROM_CO_TRY(find_version(state.subject(), model::kLatestVersion, call.flag("deleted")));
  proto::PbAddVersion wanted;
  *wanted.mutable_schema() = STROM_CO_TRY(co_await check(call, given.schema(), {}, "")).schema;
  wanted.mutable_schema()->clear_id();
  if (const auto* known = find_equal(state.subject(), wanted, call.flag("deleted")))
    co_return co_await call.describe(*known);
  co_return registry_error(RegistryCode::kSchemaNotFound, "subject '{}' has no version with this schema",
                           call.subject());
}

Reply test_compatibility(Call& call) {
  const proto::PbAddVersion given = STROM_CO_TRY(parse_schema_body(call.body));
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  Versions versions = versions_to_compare(state);
  if (call.request.path_parameters.contains("version")) {
    const int32_t number = STROM_CO_TRY(call.version());
    const auto version = find_version(state.subject(), number, false);
    // Any schema can be the first of a subject.
    if (!version.ok() && number != model::kLatestVersion) co_return version.error();
    if (version.ok()) versions = {*version};
  }
  const Checked checked =
      STROM_CO_TRY(co_await check(call, given.schema(), std::move(versions), state.compatibility()));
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
