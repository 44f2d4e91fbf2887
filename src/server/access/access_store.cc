#include "server/access/access_store.h"

#include <limits>

#include "base/logging.h"
#include "coordinator/read_nodes.h"

namespace strom::server {

using async::Task;

namespace {

// Empty where a node is gone.
using AclUpdates = std::map<auth::Resource, std::set<auth::Acl>>;

// With one more node of the largest size, a commit stays below ZooKeeper's limit of 1 MB.
constexpr size_t kAccessCommitBytes = 256 * 1024;
constexpr size_t kAccessCommitNodes = 128;
constexpr size_t kSaltKeyBytes = 32;

// Fails closed: a corrupt node grants nothing, and the other nodes still apply.
template <class T>
std::optional<T> unless_corrupt(const std::string& path, Result<T> parsed) {
  if (parsed.ok()) return *std::move(parsed);
  log_error("auth", "ignoring a corrupt metadata node path={} error=\"{}\"", path, parsed.error().message);
  return std::nullopt;
}

std::shared_ptr<const auth::AclIndex> updated_index(const auth::AclIndex& index, const AclUpdates& updates,
                                                    bool ignore_case) {
  std::vector<auth::Acl> acls;
  for (const auth::Acl& acl : index.acls()) {
    if (!updates.contains(acl.resource)) acls.push_back(acl);
  }
  for (const auto& [resource, rules] : updates) acls.insert(acls.end(), rules.begin(), rules.end());
  return std::make_shared<const auth::AclIndex>(std::move(acls), ignore_case);
}

}  // namespace

AccessStore::AccessStore(async::Runtime& runtime, metastore::Metastore& store, auth::AccessControl& access,
                         auth::Passwords fixed, std::function<void()> users_changed)
    : runtime_(runtime),
      loop_(runtime.loop(0)),
      store_(store),
      access_(access),
      fixed_(std::move(fixed)),
      users_changed_(std::move(users_changed)),
      turns_(loop_) {}

Task<Status> AccessStore::start(const Options& options) {
  STROM_CO_TRY(co_await apply_options(options));
  if (!access_.requires_login() && !access_.authorizes()) co_return Status();
  const std::string path(auth::kAccessChangesPath);
  if (access_.requires_login() && !STROM_CO_TRY(co_await store_.get(path))) {
    // Created before the first login, so that all servers derive the same salts. Another one may be faster.
    const std::string json = auth::AccessChanges{.salt_key = auth::random_bytes(kSaltKeyBytes)}.to_json();
    std::vector<metastore::Operation> operations{
        metastore::Operation::create(path, Buffer(json.begin(), json.end()))};
    STROM_CO_TRY(co_await store_.commit(std::move(operations)));
  }
  co_return co_await refresh();
}

Status AccessStore::read_options(const Options& options) {
  auth::DynamicSecurity dynamic = STROM_TRY(auth::DynamicSecurity::from(options));
  access_.quotas().set_rates(std::move(dynamic.write_rates), std::move(dynamic.read_rates));
  dynamic.passwords.everywhere = fixed_;
  if (dynamic.passwords == passwords_) return {};
  passwords_ = std::move(dynamic.passwords);
  configured_ = nullptr;
  return {};
}

Task<Status> AccessStore::apply_options(const Options& options) {
  const auto turn = co_await turns_.next();
  STROM_CO_TRY(read_options(options));
  if (changes_ && configured_ == nullptr)
    co_await publish_users(access_.users()->stored(), changes_->salt_key);
  co_return Status();
}

Task<Status> AccessStore::refresh() {
  const auto turn = co_await turns_.next();
  co_return co_await load();
}

Task<Status> AccessStore::load() {
  const auto node = STROM_CO_TRY(co_await store_.get(std::string(auth::kAccessChangesPath)));
  auth::AccessChanges changes;
  if (node) changes = STROM_CO_TRY(auth::AccessChanges::parse_json(as_text(node->data)));
  if (changes != changes_) {
    std::optional<std::set<std::string>> paths = changes_ ? changes.since(*changes_) : std::nullopt;
    const bool complete = !paths;
    if (complete) paths = STROM_CO_TRY(co_await all_paths());
    STROM_CO_TRY(co_await load_nodes(*std::move(paths), complete, changes.salt_key));
  }
  changes_ = std::move(changes);
  version_ = node ? std::optional(node->version) : std::nullopt;
  co_return Status();
}

Task<Result<std::set<std::string>>> AccessStore::all_paths() {
  std::vector<std::string> parents{std::string(auth::kUsersPath)};
  if (access_.authorizes()) {
    for (const auto type : auth::kResourceTypes) parents.push_back(auth::acl_type_path(type));
  }
  std::set<std::string> paths;
  for (const std::string& parent : parents) {
    const auto names = STROM_CO_TRY(co_await store_.children(parent));
    for (const std::string& name : names) paths.insert(fmt::format("{}/{}", parent, name));
  }
  co_return paths;
}

// `complete`: there are no other nodes.
Task<Status> AccessStore::load_nodes(std::set<std::string> paths, bool complete, std::string salt_key) {
  const std::vector<std::string> ordered(paths.begin(), paths.end());
  const auto texts = STROM_CO_TRY(co_await coordinator::read_nodes(store_, loop_, ordered));
  AclUpdates updates;
  std::optional<auth::Accounts> stored;
  if (complete) stored.emplace();
  for (size_t i = 0; i < ordered.size(); ++i) {
    const bool exists = !texts[i].empty();
    if (const auto resource = auth::parse_acl_path(ordered[i]); resource && access_.authorizes()) {
      auto rules = exists ? unless_corrupt(ordered[i], auth::parse_acls(*resource, texts[i])) : std::nullopt;
      updates[*resource] = std::move(rules).value_or(std::set<auth::Acl>());
    } else if (const auto name = auth::parse_user_path(ordered[i])) {
      if (!stored) stored = access_.users()->stored();
      stored->erase(*name);
      auto account = exists ? unless_corrupt(ordered[i], auth::parse_account(texts[i])) : std::nullopt;
      if (account) stored->emplace(*name, *std::move(account));
    }
  }
  if (complete || !updates.empty()) {
    auto build = [index = complete ? std::make_shared<const auth::AclIndex>() : access_.acls(),
                  updates = std::move(updates), ignore_case = access_.config().ignore_case] {
      return updated_index(*index, updates, ignore_case);
    };
    access_.set_acls(co_await async::run_on(runtime_.pool(), loop_, std::move(build)));
  }
  if (stored) co_await publish_users(*std::move(stored), std::move(salt_key));
  co_return Status();
}

Task<void> AccessStore::publish_users(auth::Accounts stored, std::string salt_key) {
  if (configured_ == nullptr || configured_->salt_key != salt_key) {
    auto derive = [passwords = passwords_, salt_key] {
      return std::make_shared<const auth::ConfiguredAccounts>(
          auth::ConfiguredAccounts::derive(passwords, salt_key));
    };
    configured_ = co_await async::run_on(runtime_.pool(), loop_, std::move(derive));
  }
  access_.set_users(std::make_shared<const auth::Users>(configured_, std::move(stored)));
  users_changed_();
}

Task<Status> AccessStore::change(std::function<Result<Edits>()> plan) {
  const auto turn = co_await turns_.next();
  STROM_CO_TRY(co_await load());
  const Edits edits = STROM_CO_TRY(plan());
  auth::AccessChanges changes = *changes_;
  if (changes.salt_key.empty()) changes.salt_key = auth::random_bytes(kSaltKeyBytes);
  std::optional<int32_t> version = version_;
  std::vector<metastore::Operation> operations;
  size_t bytes = 0;
  size_t remaining = edits.size();
  for (const auto& [path, content] : edits) {
    operations.push_back(content ? metastore::Operation::put(path, Buffer(content->begin(), content->end()))
                                 : metastore::Operation::remove(path));
    bytes += operations.back().data.size();
    changes.add(path);
    if (--remaining > 0 && bytes < kAccessCommitBytes && operations.size() < kAccessCommitNodes) continue;
    STROM_CO_TRY(co_await commit(std::exchange(operations, {}), changes, version));
    bytes = 0;
  }
  co_return co_await load();
}

Task<Status> AccessStore::commit(std::vector<metastore::Operation> operations, auth::AccessChanges& changes,
                                 std::optional<int32_t>& version) {
  const std::string path(auth::kAccessChangesPath);
  const std::string json = changes.to_json();
  const Buffer data(json.begin(), json.end());
  operations.push_back(version ? metastore::Operation::set(path, data, *version)
                               : metastore::Operation::create(path, data));
  const auto outcome = STROM_CO_TRY(co_await store_.commit(std::move(operations)));
  if (!outcome.committed()) {
    changes_->sequence = std::numeric_limits<int64_t>::max();  // the next load reads every node
    co_return make_error(ErrorCode::kRequestTimeOut, "users or ACLs were changed concurrently; retry");
  }
  version = version ? *version + 1 : 0;
  co_return Status();
}

}  // namespace strom::server
