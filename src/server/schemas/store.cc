#include "server/schemas/store.h"

#include <algorithm>

#include "auth/crypto.h"
#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/read_nodes.h"
#include "model/features.h"
#include "model/node_paths.h"
#include "model/schema_registry.h"

namespace strom::server::schemas {

using async::Task;
using metastore::Operation;

namespace {

constexpr size_t kListedChanges = 64;
// Records may have IDs of the old registry that were not imported.
constexpr int64_t kGapAfterImport = 100'000;
// Before a mirror's first import, the source's IDs are unknown. Those of a hosted registry start at 100,001.
constexpr int64_t kFirstIdBesideMirror = 1'000'001;
// Clients' changes wait while a mirror imports.
constexpr async::Duration kImportTurn = std::chrono::seconds(1);

template <class Document>
Buffer node_data(const Document& document) {
  const std::string text = encode_node(document);
  return {text.begin(), text.end()};
}

Task<Status> claim_id(const RemoteCopies& copies, Head& head, Change& change) {
  if (change.added->id() == kUnclaimedId) {
    change.set_claimed_id(STROM_CO_TRY(co_await copies.claim_from(head.next_id, *change.added)));
    head.next_id = int64_t{change.added->id()} + 1;
    co_return Status();
  }
  if (!STROM_CO_TRY(co_await copies.claim(*change.added))) {
    co_return model::registry_error(model::RegistryCode::kNotPermitted,
                                    "ID {} was issued for another schema, and IDs are never reused",
                                    change.added->id());
  }
  head.next_id = std::max(head.next_id, next_id_after(change.added->id(), kGapAfterImport));
  co_return Status();
}

std::vector<Operation> operations_of(const Change& change, Head head,
                                     const std::optional<metastore::Node>& read) {
  const std::string key = subject_key(change.subject.name());
  head.changes.push_back(key + ":" + auth::random_hex(8));
  if (head.changes.size() > kListedChanges) head.changes.erase(head.changes.begin());
  std::vector<Operation> writes{
      read ? Operation::set(model::node_paths::kRegistryHead, node_data(head), read->version)
           : Operation::create(model::node_paths::kRegistryHead, node_data(head)),
      is_unused(change.subject) ? Operation::remove_tree(subject_node(key))
                                : Operation::put(subject_node(key), node_data(change.subject))};
  if (change.added)
    writes.push_back(Operation::create(schema_node(change.added->id()), node_data(*change.added)));
  for (const auto& [id, digest] : change.freed) writes.push_back(Operation::remove(schema_node(id)));
  return writes;
}

Task<Status> copy_change(fs::ReleasePermit permit, const RemoteCopies& copies, async::EventLoop& loop,
                         const Change& change) {
  constexpr size_t kConcurrentErasures = 16;
  STROM_CO_TRY(co_await copies.write_subject(change.subject));
  std::vector<std::pair<int32_t, std::string>> freed(change.freed.begin(), change.freed.end());
  const auto erase = [&](const auto& entry) {
    return copies.erase_schema(permit, entry.first, entry.second);
  };
  for (Status& done : co_await async::for_each(loop, std::move(freed), kConcurrentErasures, erase))
    STROM_CO_TRY(std::move(done));
  co_return Status();
}

// References name versions, so issuing a lost version number again would change what their schemas mean.
Task<Status> check_not_rolled_back(const RemoteCopies& copies, Subject stored) {
  const Subject copy = STROM_CO_TRY(co_await copies.read_subject(subject_key(stored.name())));
  if (copy.modified_ms() <= stored.modified_ms()) co_return Status();
  for (const Version& version : copy.versions()) {
    const auto known = std::ranges::find(stored.versions(), version.version(), &Version::version);
    if (known != stored.versions().end() && known->id() == version.id()) continue;
    co_return model::registry_error(model::RegistryCode::kStoreFailed,
                                    "the metadata store is older than remote storage, which has version {} "
                                    "of subject '{}'; stop the servers and run `strom cluster restore`",
                                    version.version(), stored.name());
  }
  co_return Status();
}

// Diskless topics survive the loss of all metadata, so their acknowledged schemas must too.
Task<Result<bool>> needs_copies(metastore::Metastore& store) {
  co_return STROM_CO_TRY(
      co_await store.get(fmt::format("{}/{}", model::kFeaturesNode, model::feature::kDisklessTables)))
      .has_value();
}

Error missing_copy(const Subject& subject) {
  return model::registry_error(
      model::RegistryCode::kStoreFailed,
      "the last change of subject '{}' is not in remote storage yet; retry, and check the cluster's health",
      subject.name());
}

}  // namespace

// This precedes every change, so only the last one can have failed between its commit and its copy.
Task<Status> Store::repair_copies(const RemoteCopies& copies) {
  if (!head_node_ || head_node_->data == copied_head_) co_return Status();
  STROM_CO_TRY(co_await copies.write_missing(catalog_));
  if (head_.changes.empty()) co_return Status();
  const std::string key = head_.changes.back().substr(0, head_.changes.back().find(':'));
  const Subject copy = STROM_CO_TRY(co_await copies.read_subject(key));
  const auto stored = catalog_.subjects.find(key);
  if (stored == catalog_.subjects.end() || stored->second.modified_ms() <= copy.modified_ms())
    co_return Status();
  co_return co_await copies.write_subject(stored->second);
}

Task<Status> Store::require_copy(const Subject& subject, RemoteCopies copies) {
  // A copy that is on its way should not fail a concurrent request.
  constexpr int kAttempts = 20;
  constexpr Millis kPause{100};
  if (!STROM_CO_TRY(co_await needs_copies(metastore_))) co_return Status();
  STROM_CO_TRY(co_await refresh());  // The subject may be newer than the head.
  const std::string key = subject_key(subject.name());
  const std::string last = head_.changes.empty() ? "" : head_.changes.back();
  if (!last.starts_with(key + ":") || last == confirmed_change_) co_return Status();
  const int64_t modified_ms = catalog_.subject(subject.name()).modified_ms();
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const auto copy = co_await copies.read_subject(key);
    if (!copy.ok()) break;
    if (copy->modified_ms() >= modified_ms) {
      confirmed_change_ = last;
      co_return Status();
    }
    co_await async::sleep_for(loop_, kPause, nullptr);
  }
  co_return missing_copy(subject);
}

Task<void> Store::retry_copies(RemoteCopies copies) {
  const auto turn = co_await writes_.next();
  Status status = co_await refresh();
  if (status.ok()) status = co_await repair_copies(copies);
  if (status.ok() && !copy_status_.ok()) log_info("registry", "copies in remote storage are complete again");
  copy_status_ = std::move(status);
}

bool Store::is_current(const std::optional<metastore::Node>& head) const {
  if (!head || !head_node_) return !head && !head_node_;
  return head->version == head_node_->version && head->data == head_node_->data;
}

Task<Status> Store::refresh() {
  auto head = STROM_CO_TRY(co_await metastore_.get(model::node_paths::kRegistryHead));
  if (is_current(head)) co_return Status();
  const auto turn = co_await loads_.next();
  head = STROM_CO_TRY(co_await metastore_.get(model::node_paths::kRegistryHead));
  if (is_current(head)) co_return Status();
  co_return co_await load(std::move(head));
}

// Reads the subjects `keys`, and all schemas or the new ones, and sets `ids` to those that exist. The
// subjects come first, so each of their schemas is found unless it has been deleted since.
Task<Result<Catalog>> Store::read_catalog(std::vector<std::string> keys, std::vector<int64_t>& ids,
                                          bool all) {
  Catalog read;
  std::vector<std::string> paths;
  std::ranges::transform(keys, std::back_inserter(paths), subject_node);
  const auto subjects =
      STROM_CO_TRY(co_await coordinator::read_nodes(metastore_, loop_, std::exchange(paths, {})));
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!subjects[i].empty()) read.subjects[keys[i]] = STROM_CO_TRY(parse_subject(subjects[i]));
  }
  ids =
      STROM_CO_TRY(co_await coordinator::numbered_children(metastore_, model::node_paths::kRegistrySchemas));
  std::ranges::sort(ids);
  for (const int64_t id : ids) {
    if (all || !catalog_.schemas.contains(static_cast<int32_t>(id)))
      paths.push_back(schema_node(static_cast<int32_t>(id)));
  }
  // Parsing each batch before the next one keeps the shard responsive.
  while (!paths.empty()) {
    const auto first =
        paths.end() - static_cast<ptrdiff_t>(std::min(paths.size(), coordinator::kNodesAtOnce));
    std::vector<std::string> batch(first, paths.end());
    paths.erase(first, paths.end());
    for (const std::string& text :
         STROM_CO_TRY(co_await coordinator::read_nodes(metastore_, loop_, std::move(batch)))) {
      if (text.empty()) continue;
      const Schema schema = STROM_CO_TRY(parse_schema(text));
      read.schemas[schema.id()] = {schema, digest_of(schema), text.size()};
    }
  }
  co_return read;
}

Task<Status> Store::load(std::optional<metastore::Node> node) {
  Head head;
  if (node) head = STROM_CO_TRY(parse_head(as_text(node->data)));
  auto known =
      head_.changes.empty() ? head.changes.end() : std::ranges::find(head.changes, head_.changes.back());
  const bool all = known == head.changes.end();
  std::vector<std::string> keys;
  if (all) {
    keys = STROM_CO_TRY(co_await metastore_.children(model::node_paths::kRegistrySubjects));
  } else {
    while (++known != head.changes.end()) keys.push_back(known->substr(0, known->find(':')));
  }
  std::vector<int64_t> ids;
  Catalog read = STROM_CO_TRY(co_await read_catalog(keys, ids, all));
  if (all) catalog_ = {};
  for (const std::string& key : keys) catalog_.subjects.erase(key);
  std::erase_if(catalog_.schemas,
                [&ids](const auto& entry) { return !std::ranges::binary_search(ids, entry.first); });
  catalog_.subjects.merge(read.subjects);
  catalog_.schemas.merge(read.schemas);
  head_ = std::move(head);
  head_node_ = std::move(node);
  co_return Status();
}

Task<Status> Store::check_copies(const RemoteCopies& copies, std::string subject) {
  STROM_CO_TRY(co_await repair_copies(copies));
  co_return co_await check_not_rolled_back(copies, catalog_.subject(subject));
}

Task<Result<proto::AlterRegistryResponse>> Store::alter(proto::AlterRegistryRequest request,
                                                        coordinator::Coordinator& active, RemoteCopies copies,
                                                        model::Timestamp now, Mirrors mirrors) {
  const auto turn = co_await writes_.next();
  STROM_CO_TRY(co_await refresh());
  STROM_CO_TRY(co_await check_copies(copies, request.subject()));
  STROM_CO_TRY(mirrors.check_writable(catalog_.subject(request.subject())));
  Head head = head_;
  if (!mirrors.pipelines.empty() && head.next_id <= kGapAfterImport) head.next_id = kFirstIdBesideMirror;
  Change change = STROM_CO_TRY(plan_change(catalog_, request));
  co_return co_await commit(std::move(change), std::move(head), request.remove().permanent(), active, copies,
                            now);
}

Task<Result<proto::ImportSchemasResponse>> Store::import_entries(proto::ImportSchemasRequest request,
                                                                 coordinator::Coordinator& active,
                                                                 RemoteCopies copies, model::Timestamp now,
                                                                 Mirrors mirrors) {
  const auto turn = co_await writes_.next();
  STROM_CO_TRY(co_await refresh());
  proto::ImportSchemasResponse response = room_in(catalog_);
  const async::Instant end = loop_.now() + kImportTurn;
  const auto plan = [&](const proto::PbImportEntry& entry) {
    return plan_import(catalog_, mirrors, request, entry);
  };
  for (const proto::PbImportEntry& entry : request.entries()) {
    Import step = plan(entry);
    // Only an ID below the next one can have been issued, and deleted since.
    if (step.change && step.change->added && entry.schema().id() < head_.next_id &&
        !STROM_CO_TRY(co_await copies.can_claim(*step.change->added))) {
      step = id_conflict(entry, "a schema that was deleted");
    }
    if (step.change && !request.dry_run()) {
      STROM_CO_TRY(co_await check_copies(copies, entry.subject()));
      step = plan(entry);  // The catalog may have changed during the suspension.
      if (step.change)
        STROM_CO_TRY(co_await commit(*std::move(step.change), head_, false, active, copies, now));
      STROM_CO_TRY(co_await refresh());
    }
    *response.add_results() = step.result;
    if (step.result.outcome() == proto::PbImportResult::CONFLICT || loop_.now() >= end) break;
  }
  co_return response;
}

// The version check on the head also covers a former coordinator that still takes requests.
Task<Result<proto::AlterRegistryResponse>> Store::commit(Change change, Head head, bool erases,
                                                         coordinator::Coordinator& active,
                                                         const RemoteCopies& copies, model::Timestamp now) {
  const std::optional<metastore::Node> read = head_node_;
  if (!change.subject.config().empty() || (change.added && has_annotations(*change.added))) {
    const Status gated = co_await coordinator::require_feature(active, model::feature::kRegistryMetadata);
    if (gated.code() == ErrorCode::kUnsupportedVersion)
      co_return model::registry_error(model::RegistryCode::kNotPermitted, "{}", gated.error().message);
    if (!gated.ok()) co_return gated.error();
  }
  change.subject.set_modified_ms(std::max(change.subject.modified_ms() + 1, now.value));
  const bool removes = erases || is_unused(change.subject);
  if (removes || !is_unused(catalog_.subject(change.subject.name()))) {  // A new subject replaces no file.
    const auto permit = co_await active.permit_release(copies.deadline());
    if (permit.code() == ErrorCode::kStorage)
      co_return model::registry_error(model::RegistryCode::kStoreFailed, "{}", permit.error().message);
    if (!permit.ok()) co_return permit.error();  // Clients retry these.
    // A removal is copied first, because afterwards no node would show that its copy is due.
    if (removes) STROM_CO_TRY(co_await copy_change(*permit, copies, loop_, change));
  }
  if (change.added) STROM_CO_TRY(co_await claim_id(copies, head, change));
  const std::vector<Operation> writes = operations_of(change, std::move(head), read);
  const auto outcome = co_await metastore_.commit(writes);
  if (!outcome.ok()) {
    copy_status_ = outcome.error();  // It may have applied, and the client's retry then changes nothing.
    co_return outcome.error();
  }
  if (!outcome->committed())
    co_return make_error(ErrorCode::kInvalidUpdateVersion,
                         "another coordinator has changed the schema registry; retry");
  Status copied;
  if (!removes) copied = co_await copies.write_subject(change.subject);
  copy_status_ = copied;
  if (copied.ok()) {
    copied_head_ = writes.front().data;
  } else {
    log_warn("registry", "failed to copy a subject to remote storage, retrying subject={:?} reason={}",
             change.subject.name(), copied.error().message);
    if (STROM_CO_TRY(co_await needs_copies(metastore_))) co_return missing_copy(change.subject);
  }
  co_return std::move(change.response);
}

}  // namespace strom::server::schemas
