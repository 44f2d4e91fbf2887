#include "http/schemas/lookup.h"

#include "http/schemas/annotations.h"

namespace strom::http::schemas {

using async::Task;

namespace {

using Found = std::optional<proto::PbSubjectVersion>;

// The schemas of `versions` are in `stored`.
Found choose_version(const SubjectView& view, const Wanted& wanted, const Versions& versions,
                     const Schemas& stored) {
  std::vector<proto::PbRegistrySchema> forms;
  if (!wanted.registers || view.imports() || !adds_annotations(view.config)) forms.push_back(wanted.schema);
  if (!view.imports())
    inherit_annotations(forms.emplace_back(wanted.schema), view.latest, view.config, std::nullopt);
  for (const proto::PbRegistrySchema& form : forms) {
    Found found;
    for (const proto::PbSubjectVersion& version : versions) {
      const proto::PbRegistrySchema& schema = stored.at(version.id());
      if (!has_same_annotations(form, schema, version.version())) continue;
      if (schema.text() == form.text()) return version;
      if (!found) found = version;
    }
    if (found) return found;
  }
  return std::nullopt;
}

// With `searches`, the child process decides which of the versions are equal.
Task<Result<Found>> find_among(Call& call, const SubjectView& view, const Wanted& wanted, Versions all,
                               bool searches) {
  for (size_t first = 0; first < all.size(); first += kSchemasPerRead) {
    Versions versions = some_versions(all, first);
    const Schemas stored = STROM_CO_TRY(co_await call.read_schemas(ids_of(versions)));
    std::erase_if(versions, [&](const proto::PbSubjectVersion& version) {
      const proto::PbRegistrySchema& schema = stored.at(version.id());
      return schema.type() != wanted.schema.type() ||
             (searches && schema.type() == "AVRO" && schema.references().empty());
    });
    if (searches && !versions.empty()) {
      const std::set<int32_t> equal =
          STROM_CO_TRY(co_await find_equivalent(call, wanted.schema, versions, stored));
      std::erase_if(versions, [&](const auto& version) { return !equal.contains(version.version()); });
    }
    if (Found found = choose_version(view, wanted, versions, stored)) co_return found;
  }
  co_return Found();
}

}  // namespace

Task<Result<SubjectView>> read_view(Call& call) {
  SubjectView view;
  view.state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  view.config = config_in_effect(view.state);
  const auto latest = find_version(view.state.subject(), model::kLatestVersion, false);
  if (latest.ok() && !view.imports()) {
    const Schemas stored = STROM_CO_TRY(co_await call.read_schemas({latest->id()}));
    view.latest = stored.at(latest->id());
  }
  co_return view;
}

bool normalizes(const Call& call, const SubjectView& view) {
  return !view.imports() && (call.flag("normalize") || view.is_set("normalize"));
}

Task<Result<Found>> find_registered(Call& call, const SubjectView& view, Wanted wanted) {
  const auto& all = view.state.subject().versions();
  Versions same;
  Versions others;
  for (auto version = all.rbegin(); version != all.rend(); ++version) {
    if ((version->deleted() && !wanted.with_deleted) ||
        (wanted.schema.id() != 0 && wanted.schema.id() != version->id()) ||
        (wanted.version != 0 && wanted.version != version->version()))
      continue;
    (version->fingerprint() == wanted.schema.fingerprint() ? same : others).push_back(*version);
  }
  const Found found =
      STROM_CO_TRY(co_await find_among(call, view, wanted, std::move(same), /*searches=*/false));
  // Avro's serializers send a schema with its references inlined. Every new schema takes this path, so it
  // looks only at the last versions.
  const bool inlined = wanted.schema.type() == "AVRO" && wanted.schema.references().empty();
  const bool sorted = wanted.schema.type() == "PROTOBUF" && normalizes(call, view);
  if (found || (!inlined && !sorted) || (wanted.registers && view.imports())) co_return found;
  if (inlined) others = some_versions(others, 0);
  co_return co_await find_among(call, view, wanted, std::move(others), /*searches=*/true);
}

}  // namespace strom::http::schemas
