// What `create`, `alter` and --dry-run find out about the source's registry.
#include <set>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "ingest/topic_mirror/schema_link.h"
#include "ingest/topic_mirror/schemas.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr size_t kMaxPlannedSubjects = 1000;
constexpr size_t kMaxNamedContexts = 5;
// Each takes a request, and the check has little time.
constexpr size_t kMaxCheckedSettings = 50;

// What an import would add to the built-in registry.
struct RegistryGrowth {
  std::set<std::string> subjects = {};
  int64_t versions = 0;
  std::map<int32_t, int64_t> bytes = {};  // by ID

  void add(const proto::PbImportEntry& entry, const proto::PbImportResult& result) {
    if (result.outcome() != proto::PbImportResult::IMPORTED) return;
    if (result.new_subject()) subjects.insert(entry.subject());
    ++versions;
    bytes[entry.version().id()] = result.new_bytes();
  }

  void check(const proto::ImportSchemasResponse& room, model::MirrorPlan& plan) const {
    const auto limit = [&](int64_t needed, int64_t free, std::string_view unit) {
      if (needed <= std::max<int64_t>(free, 0)) return;
      plan.findings.push_back(
          {"registry_too_large", "the registry",
           fmt::format("it adds {} {}, but Strom's registry has room for {}", needed, unit, free),
           "Delete unused subjects permanently, or mirror without --registry.", true});
    };
    int64_t total = 0;
    for (const auto& [id, size] : bytes) total += size;
    limit(std::ssize(subjects), room.free_subjects(), "subjects");
    limit(versions, room.free_versions(), "versions");
    limit(total, room.free_bytes(), "bytes of schemas");
  }
};

async::Task<Status> check_schema_versions(SchemaLink& link, const registry::Listing& listing,
                                          SchemaFindings& findings, model::MirrorPlan& plan) {
  std::vector<registry::VersionKey> keys;
  std::map<std::string, size_t> counts;
  for (const auto& [key, version] : listing) {
    if (++counts[key.subject] <= model::kMaxVersionsOfSubject) {
      keys.push_back(key);
    } else {
      findings.skip(key, fmt::format("the limit is {} versions per subject", model::kMaxVersionsOfSubject));
    }
  }
  for (const auto& [subject, count] : counts) {
    if (plan.subjects.size() < kMaxPlannedSubjects) plan.subjects.push_back(subject);
  }
  const registry::ImportPlan planned = co_await link.plan(listing, std::move(keys));
  for (const auto& [key, reason] : planned.skipped) findings.skip(key, reason);
  RegistryGrowth growth;
  proto::ImportSchemasResponse response;
  for (std::span rest(planned.entries); !rest.empty();) {
    response = STROM_CO_TRY(co_await link.send(rest, /*dry_run=*/true));
    for (const proto::PbImportResult& result : response.results()) {
      if (result.outcome() == proto::PbImportResult::CONFLICT) {
        plan.findings.push_back({"schema_id_conflict", "the registry", result.reason(),
                                 std::string(kSchemaConflictRemedy), true});
        co_return Status();
      }
      findings.take(rest.front(), result);
      growth.add(rest.front(), result);
      rest = rest.subspan(1);
    }
  }
  growth.check(response, plan);
  co_return Status();
}

async::Task<Status> check_schema_settings(SchemaLink& link, SchemaFindings& findings,
                                          model::MirrorPlan& plan) {
  std::vector<std::string> subjects = plan.subjects;
  subjects.resize(std::min(subjects.size(), kMaxCheckedSettings));
  subjects.emplace_back();
  for (const std::string& subject : subjects) {
    const auto read = [&subject](registry::RegistryReader& reader) { return reader.settings(subject); };
    const registry::SubjectSettings settings = STROM_CO_TRY(co_await link.read(read));
    findings.set_settings_problem(subject, settings.problem);
    if (!subject.empty()) continue;
    proto::PbImportEntry global;
    global.set_compatibility(settings.compatibility);
    global.set_config(settings.config);
    const auto response = STROM_CO_TRY(co_await link.send({&global, 1}, /*dry_run=*/true));
    if (response.results(0).outcome() != proto::PbImportResult::KEPT) continue;
    plan.findings.push_back(
        {"schema_global_settings", "the registry's global settings",
         "this cluster keeps its own, and each mirrored subject gets the source's instead",
         "Use PUT /config if new subjects should have them too."});
  }
  co_return Status();
}

async::Task<Status> check_schema_registry(SchemaLink& link, model::MirrorPlan& plan) {
  const auto list = [](registry::RegistryReader& reader) { return reader.list(); };
  const registry::Listing listing = STROM_CO_TRY(co_await link.read(list));
  const auto list_contexts = [](registry::RegistryReader& reader) { return reader.contexts(); };
  std::vector<std::string> contexts = STROM_CO_TRY(co_await link.read(list_contexts));
  if (const size_t count = contexts.size(); count > 0) {
    contexts.resize(std::min(count, kMaxNamedContexts));
    plan.findings.push_back(
        {"schema_contexts", "the registry",
         fmt::format("only its default context is copied, and not {}{}",
                     excerpt(fmt::format("{}", fmt::join(contexts, ", ")), 300),
                     count > contexts.size() ? fmt::format(" and {} more", count - contexts.size()) : ""),
         "Clients of those contexts must keep using the source's registry."});
  }
  SchemaFindings findings;
  STROM_CO_TRY(co_await check_schema_versions(link, listing, findings, plan));
  STROM_CO_TRY(co_await check_schema_settings(link, findings, plan));
  for (model::MirrorFinding& finding : findings.findings()) plan.findings.push_back(std::move(finding));
  co_return Status();
}

}  // namespace

async::Task<Status> check_schemas(Worker& worker, model::MirrorPlan& plan) {
  if (!mirrors_registry(worker.pipeline())) co_return Status();
  const auto link = STROM_CO_TRY(SchemaLink::open(worker));
  if (const Status checked = co_await check_schema_registry(*link, plan); !checked.ok()) {
    plan.findings.push_back({"registry_unreadable", "", checked.error().message,
                             "Check --registry, --registry-credentials-file and --registry-ca-file.", true});
  }
  co_return Status();
}

}  // namespace strom::ingest::topic_mirror
