// strom metadata member: list, add and remove. Each step of a change starts from etcd's current member list,
// so a request with an unknown outcome, or an interrupted command, can be repeated.
#include <thread>

#include "base/quantity.h"
#include "cli/session.h"
#include "strom/metadata/admin_session.h"
#include "strom/metadata/commands.h"
#include "strom/metadata/member_launch.h"

namespace strom::app {

using metastore::EtcdAdmin;
using metastore::StoreMember;
using metastore::StoreStatus;

namespace {

struct MemberArguments {
  StoreSettings settings;
  std::string name;
  std::string timeout = "10 min";
  Output output = Output::kTable;
};

// Calls `step` until it succeeds or the timeout has passed, and tells the user what it is waiting for.
Status repeat_member_step(const MemberArguments& arguments, AdminSession& session,
                          const std::function<Status(const StoreStatus&)>& step) {
  const auto timeout = parse_duration(arguments.timeout);
  if (!timeout.ok()) return make_error(ErrorCode::kInvalidConfig, "--timeout: {}", timeout.error().message);
  const auto start = std::chrono::steady_clock::now();
  std::string told;
  while (true) {
    const auto store = session.status();
    const Status done = store.ok() ? step(*store) : Status(store.error());
    if (done.ok()) return {};
    const std::string& reason = done.error().message;
    if (std::chrono::duration_cast<Millis>(std::chrono::steady_clock::now() - start) >= *timeout)
      return make_error(ErrorCode::kRequestTimeOut, "timed out after {}: {}. Repeat the command to continue",
                        arguments.timeout, reason);
    if (std::exchange(told, reason) != reason) fmt::print(stderr, "waiting: {}\n", reason);
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
}

Result<std::string> listed_peer_url(const Options& options, const std::string& name) {
  for (const ListedMember& member : STROM_TRY(parse_member_list(options.get(option::kEtcdMembers)))) {
    if (member.name == name) return member_url(options, member.peer);
  }
  return make_error(ErrorCode::kInvalidConfig, "strom.etcd.members has no member '{}'; add it there first",
                    name);
}

Status list_store_members(const MemberArguments& arguments, AdminSession& session) {
  print_members(STROM_TRY(session.status()), arguments.output);
  return {};
}

// The member is a learner until it has caught up, so one that never starts cannot cost the quorum.
Status add_store_member(const MemberArguments& arguments, AdminSession& session) {
  const std::string url = STROM_TRY(listed_peer_url(session.options(), arguments.name));
  const StoreStatus before = STROM_TRY(session.status());
  for (const StoreMember& member : before.members) {
    const bool is_same = member.peer_url == url;
    if (is_same && (member.learner || (member.error.empty() && member.name == arguments.name))) continue;
    if (is_same || member.name == arguments.name) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "member {} already exists at {}; to replace it, first run `strom metadata member remove {:x}`",
          member.name, member.peer_url, member.id);
    }
  }
  STROM_TRY(repeat_member_step(arguments, session, [&](const StoreStatus& store) -> Status {
    const auto member = std::ranges::find(store.members, url, &StoreMember::peer_url);
    if (member == store.members.end()) {
      STROM_TRY(session.change(store, [&](EtcdAdmin& admin) { return admin.add_member(url, true); }));
    } else if (!member->learner) {
      return {};
    } else if (!member->client_url.empty()) {
      return session.change(store, [&](EtcdAdmin& admin) { return admin.promote_member(member->id); });
    }
    return make_error(ErrorCode::kNetwork,
                      "{} has not joined yet; it must run `strom metadata serve` on an empty directory",
                      arguments.name);
  }));
  fmt::print("added {}\n", arguments.name);
  return {};
}

Status remove_store_member(const MemberArguments& arguments, AdminSession& session) {
  const StoreStatus before = STROM_TRY(session.status());
  const auto url = listed_peer_url(session.options(), arguments.name);
  const auto found = std::ranges::find_if(before.members, [&](const StoreMember& member) {
    if (fmt::format("{:x}", member.id) == arguments.name) return true;
    return member.name.empty() ? url.ok() && member.peer_url == *url : member.name == arguments.name;
  });
  // An earlier attempt may have removed it. Anything but a listed name or an ID is more likely a typing
  // error.
  const bool is_id =
      arguments.name.size() > 12 && arguments.name.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (found == before.members.end() && (url.ok() || is_id)) {
    fmt::print("{} is not a member\n", arguments.name);
    return {};
  }
  if (found == before.members.end())
    return make_error(ErrorCode::kInvalidConfig,
                      "member '{}' not found; `strom metadata member list` shows names and IDs",
                      arguments.name);
  const uint64_t id = found->id;
  bool is_needed = false;
  STROM_TRY(repeat_member_step(arguments, session, [&](const StoreStatus& store) -> Status {
    if (std::ranges::count(store.members, id, &StoreMember::id) == 0) return {};
    // Each attempt checks, because there is no quorum to compare with during an election.
    is_needed = has_quorum(store) && !has_quorum(store, id);
    if (is_needed) return {};
    return session.change(store, [&](EtcdAdmin& admin) { return admin.remove_member(id); }, id);
  }));
  if (is_needed)
    return make_error(ErrorCode::kInvalidConfig,
                      "without {}, etcd would have no quorum; start or add other members first",
                      arguments.name);
  fmt::print("removed {}\n", arguments.name);
  return {};
}

std::pair<CLI::App*, Command> with_admin_session(CLI::App* command,
                                                 const std::shared_ptr<MemberArguments>& arguments,
                                                 Status (*work)(const MemberArguments&, AdminSession&)) {
  add_store_settings(*command, arguments->settings);
  const auto run = [=]() -> Status {
    AdminSession session(STROM_TRY(read_store_options(arguments->settings)));
    return work(*arguments, session);
  };
  return {command, [=] { return run_command(*command, run); }};
}

}  // namespace

std::pair<CLI::App*, Command> add_member_command(CLI::App& metadata) {
  auto arguments = std::make_shared<MemberArguments>();
  CLI::App* group = metadata.add_subcommand("member", "List, add and remove the members of etcd.");
  group->require_subcommand(1);
  CLI::App* list_app =
      group->add_subcommand("list", "Show the quorum, the alarms, and each member's version and size.");
  add_output_option(*list_app, arguments->output);
  CLI::App* add_app =
      group->add_subcommand("add", "Add a member, and wait until it has caught up and votes.");
  add_app->add_option("NAME", arguments->name, "The member's name in strom.etcd.members.")->required();
  CLI::App* remove_app = group->add_subcommand("remove", "Remove a member permanently.");
  remove_app->add_option("NAME", arguments->name, "The member's name or ID.")->required();
  for (CLI::App* command : {add_app, remove_app})
    command->add_option("--timeout", arguments->timeout, "Timeout of the whole change.")
        ->capture_default_str();
  return {group, choose({with_admin_session(list_app, arguments, list_store_members),
                         with_admin_session(add_app, arguments, add_store_member),
                         with_admin_session(remove_app, arguments, remove_store_member)})};
}

}  // namespace strom::app
