// strom metadata compact: frees the space of etcd's history, and lets a full etcd accept writes again.
#include <thread>

#include "cli/session.h"
#include "strom/metadata/admin_session.h"
#include "strom/metadata/commands.h"

namespace strom::app {

using metastore::EtcdAdmin;
using metastore::StoreMember;
using metastore::StoreStatus;

namespace {

constexpr int kDefragmentPasses = 5;
constexpr int64_t kDefragmentSlackBytes = 256 << 10;

struct CompactArguments {
  StoreSettings settings;
  Output output = Output::kTable;
};

// Members are defragmented one at a time, so that the others keep serving. Each compacts at its own pace, so
// one that stays much larger than the smallest is defragmented again.
Result<StoreStatus> defragment_members(AdminSession& session, const StoreStatus& before) {
  StoreStatus store = before;
  int64_t acceptable_bytes = 0;
  for (int pass = 0; pass < kDefragmentPasses; ++pass) {
    std::vector<StoreMember> large = store.members;
    std::erase_if(large, [&](const StoreMember& member) {
      return member.learner || member.size_bytes <= acceptable_bytes;
    });
    if (large.empty()) break;
    std::this_thread::sleep_for(std::chrono::seconds(pass));
    std::ranges::sort(large, {}, &StoreMember::leader);
    for (const StoreMember& member : large)
      STROM_TRY(session.change(before, [&](EtcdAdmin& admin) { return admin.defragment(member); }));
    store = STROM_TRY(session.status());
    acceptable_bytes = INT64_MAX;
    for (const StoreMember& member : store.members) {
      if (member.size_bytes > 0)
        acceptable_bytes = std::min(acceptable_bytes, 2 * member.size_bytes + kDefragmentSlackBytes);
    }
  }
  return store;
}

Status compact_store(const CompactArguments& arguments) {
  AdminSession session(STROM_TRY(read_store_options(arguments.settings)));
  const StoreStatus before = STROM_TRY(session.status());
  const int64_t revision =
      STROM_TRY(session.change(before, [](EtcdAdmin& admin) { return admin.revision(); }));
  STROM_TRY(session.change(before, [&](EtcdAdmin& admin) { return admin.compact(revision); }));
  const StoreStatus after = STROM_TRY(defragment_members(session, before));
  for (const StoreMember& member : after.members) {
    if (member.learner || member.size_bytes == 0) {
      fmt::print(stderr, "warning: member {} was not defragmented; repeat the command when it is healthy\n",
                 member.name);
    } else if (member.quota_bytes > 0 && member.size_bytes >= member.quota_bytes) {
      return make_error(ErrorCode::kDiskWriteLocked,
                        "member {} still needs {} bytes, and its quota is {}; raise strom.etcd.quota, "
                        "restart the members one at a time, and repeat the command",
                        member.name, member.size_bytes, member.quota_bytes);
    }
  }
  STROM_TRY(session.change(before, [](EtcdAdmin& admin) { return admin.disarm(); }));
  StoreStatus result = after;
  std::erase(result.alarms, "NOSPACE");  // A follower that is asked now may not have applied the change yet.
  print_members(result, arguments.output);
  return {};
}

}  // namespace

std::pair<CLI::App*, Command> add_compact_command(CLI::App& metadata) {
  auto arguments = std::make_shared<CompactArguments>();
  CLI::App* command = metadata.add_subcommand(
      "compact", "Discard etcd's history, defragment its members, and clear the alarm of a full etcd.");
  add_store_settings(*command, arguments->settings);
  add_output_option(*command, arguments->output);
  return {command, [=] { return run_command(*command, [&] { return compact_store(*arguments); }); }};
}

}  // namespace strom::app
