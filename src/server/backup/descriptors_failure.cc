// What tablet servers learn from Descriptors when the files cannot or must not be written.
#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "coordinator/release_guard.h"
#include "model/node_paths.h"
#include "model/server_registration.h"
#include "server/backup/descriptors.h"
#include "server/backup/spool_file.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;

// An outage leaves the verdict as it is, even across restarts.
Task<Status> Descriptors::publish_verdict(Status attempt) {
  constexpr async::Duration kListingTimeout = std::chrono::seconds(5);
  const model::CoordinatorEpoch epoch = coordinator_.state().epoch;
  if (attempt.ok()) {
    is_fenced_ = false;
  } else {
    if (is_private_ || fs::is_transient(attempt.error())) co_return Status();
    const coordinator::ReleaseGuard guard{files_, scope_.loop(), scope_.deadline_after(kListingTimeout)};
    if (const auto last = co_await guard.last_restore(); last.ok()) is_fenced_ = *last > epoch;
    if (!is_fenced_ && attempt.code() != kOutdated) co_return Status();
    attempt = is_fenced_ ? guard.superseded() : Error{ErrorCode::kStorage, attempt.error().message};
  }
  coordinator_.refuse_creation(attempt);
  metastore::Metastore& store = coordinator_.store();
  const std::string node(model::node_paths::kWriteRefusal);
  const std::string reason = attempt.ok() ? "" : attempt.error().message;
  if (!verdict_) verdict_ = STROM_CO_TRY(co_await coordinator::read_node(store, node));
  if (verdict_ == reason) co_return Status();
  // To a deposed coordinator, the files of its successor look like those of newer metadata.
  const std::string epoch_node(model::node_paths::kCoordinatorEpoch);
  const auto current = STROM_CO_TRY(co_await store.get(epoch_node));
  if (!current || as_text(current->data) != model::encode_coordinator_epoch(epoch)) co_return Status();
  verdict_.reset();
  std::vector<Operation> writes{Operation::check(epoch_node, current->version),
                                reason.empty() ? Operation::remove_tree(node)
                                               : Operation::put(node, Buffer(reason.begin(), reason.end()))};
  STROM_CO_TRY(co_await store.commit(std::move(writes)));
  co_return Status();
}

Task<Result<Buffer>> Descriptors::describe_unwritten() {
  std::set<Subject> urgent = urgent_;
  urgent.insert(writing_.begin(), writing_.end());
  // Before the comparison, any file may lack a change of the last coordinator.
  const std::set<Subject> others =
      compared_ || last_attempt_.code() == kOutdated ? deferred_ : live_subjects();
  std::vector<Subject> subjects(urgent.begin(), urgent.end());
  std::copy_if(others.rbegin(), others.rend(), std::back_inserter(subjects),
               [&](Subject subject) { return !urgent.contains(subject); });
  Nodes spool = identity();
  size_t bytes = 0;
  for (const Subject& subject : subjects) {
    Nodes nodes = STROM_CO_TRY(co_await describe(subject));
    if (nodes.empty()) continue;
    nodes.merge(identity());
    const Buffer file = encode_archive(nodes);
    if (bytes + file.size() > kMaxSpoolBytes) {
      log_warn("backup", "too many descriptors to spool count={} limit_bytes={}", subjects.size(),
               kMaxSpoolBytes);
      break;
    }
    bytes += file.size();
    spool["/" + subject.file_name()] = as_text(file);
  }
  co_return bytes == 0 ? Buffer() : encode_archive(spool);
}

}  // namespace strom::server::backup
