// strom metadata serve: turns server.yaml into etcd's flags, and runs etcd.
#include <array>
#include <csignal>

#include <netdb.h>
#include <unistd.h>

#include "async/posix_disk.h"
#include "base/logging.h"
#include "cli/session.h"
#include "fs/ownership.h"
#include "process/foreground.h"
#include "strom/metadata/commands.h"
#include "strom/metadata/first_start.h"
#include "strom/metadata/member_version.h"

namespace strom::app {

namespace {

// This is EX_CONFIG. packaging/strom-metadata.service does not restart after it.
constexpr int kRemovedMemberStatus = 78;

struct ServeArguments {
  StoreSettings settings;
  bool bootstrap = false;
};

Result<ListedMember> own_member(const Options& options, const std::vector<ListedMember>& members) {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const std::string& given = options.get(option::kEtcdName);
  const std::string name = given.empty() ? host.data() : given;
  for (const ListedMember& member : members) {
    if (member.name == name || (given.empty() && name.starts_with(member.name + "."))) return member;
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "strom.etcd.members has no member '{}'; set strom.etcd.name to this member's name", name);
}

// Prefers IPv4. Returns an empty string if the name does not resolve.
std::string ip_address_of(const std::string& host) {
  std::array<char, NI_MAXHOST> text{};
  for (const int family : {AF_INET, AF_INET6}) {
    addrinfo hints{};
    hints.ai_family = family;
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) continue;
    ::getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
    ::freeaddrinfo(found);
    break;
  }
  return text.data();
}

Result<std::string> member_bind_address(const Options& options, const ListedMember& member) {
  const std::string& given = options.get(option::kEtcdBindAddress);
  const std::string& host = given.empty() ? member.peer.host : given;
  std::string address = ip_address_of(host);
  // Debian maps a machine's own name to this address, which the other members cannot reach.
  if (!address.empty() && (address != "127.0.1.1" || address == host)) return address;
  return make_error(ErrorCode::kInvalidConfig,
                    "{} resolves to {}; set strom.etcd.bind-address to the IP address to listen on", host,
                    address.empty() ? "no address" : address);
}

// etcd must not combine the database of an earlier member with a new Raft log, so that is set aside.
Status prepare_empty_member(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::exists(directory / "member", error))
    std::filesystem::rename(directory / "member",
                            directory / fmt::format("member.before-{}", SystemClock().wall_ms()), error);
  if (!error) return {};
  return make_error(ErrorCode::kStorage, "failed to prepare {}: {}", directory.string(), error.message());
}

Result<MemberLaunch> plan_member(const Options& options, bool bootstrap) {
  const auto members = STROM_TRY(parse_member_list(options.get(option::kEtcdMembers)));
  MemberLaunch launch;
  launch.member = STROM_TRY(own_member(options, members));
  launch.data_dir = options.get(option::kEtcdDataDir);
  if (launch.data_dir.empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "strom.etcd.data.dir is not set; expected a directory for this member alone");
  launch.bind_address = STROM_TRY(member_bind_address(options, launch.member));
  launch.initial_cluster = initial_cluster_of(options, members);
  if (STROM_TRY(has_member_data(launch.data_dir))) {
    if (!bootstrap) return launch;
    // This keeps the flag out of service definitions, where it would apply to an emptied directory too.
    return make_error(ErrorCode::kInvalidConfig, "{} already has data; start without --bootstrap",
                      launch.data_dir.string());
  }
  STROM_TRY(member_command_line(options, launch));  // Wrong settings are reported before the wait.
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  launch = STROM_TRY(async::run_blocking(
      runtime.loop(0), [&] { return plan_first_start(runtime, options, members, launch, bootstrap); }));
  STROM_TRY(prepare_empty_member(launch.data_dir));
  return launch;
}

// etcd would take the identity in the directory, and give it the configured name and address.
Status record_member_name(const MemberLaunch& launch) {
  constexpr size_t kMaxNameBytes = 4096;
  const auto disk = async::make_posix_disk();
  const std::string file = launch.data_dir / "member-name";
  const auto recorded = disk->read_file(file, kMaxNameBytes);
  if (!recorded.ok() || !STROM_TRY(has_member_data(launch.data_dir)))
    return disk->replace_file(file, as_bytes(launch.member.name));
  if (as_text(*recorded) == launch.member.name) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "{} belongs to member {}, not {}; check strom.etcd.name and strom.etcd.data.dir",
                    launch.data_dir.string(), as_text(*recorded), launch.member.name);
}

// etcd exits with status 0 when it has been removed, which a service manager would take for a clean stop.
int member_exit_status(const process::ForegroundExit& exit, const MemberLaunch& launch) {
  if (exit.stopped) return exit.status == 128 + SIGTERM || exit.status == 128 + SIGINT ? 0 : exit.status;
  if (exit.status != 0) return exit.status;
  fmt::print(
      stderr,
      "strom metadata serve: etcd stopped by itself, as it does when member {0} has been removed from "
      "the store. If `strom metadata member list` lacks it and it should return, move {1} aside, start "
      "this member again, and run `strom metadata member add {0}`\n",
      launch.member.name, launch.data_dir.string());
  return kRemovedMemberStatus;
}

Status serve_member(const ServeArguments& arguments, int& exit_status) {
  const Options options = STROM_TRY(read_store_options(arguments.settings));
  set_log_level(options.get(option::kLoggingLevel));
  for (const std::string& key : options.unknown_keys())
    log_warn("metadata", "unknown configuration keys are ignored keys={}", key);
  for (const std::string& warning : strom::fs::ownership_warnings({options.get(option::kEtcdDataDir)}))
    log_warn("metadata", "{}", warning);
  const MemberLaunch launch = STROM_TRY(plan_member(options, arguments.bootstrap));
  std::vector<std::string> command = STROM_TRY(member_command_line(options, launch));
  STROM_TRY(record_member_version(command[0], launch.data_dir));
  STROM_TRY(record_member_name(launch));
  log_info("metadata", "starting etcd member={} url={} data={} new_store={} executable={}",
           launch.member.name, member_url(options, launch.member.client), launch.data_dir.string(),
           launch.is_new_store, command[0]);
  flush_log();
  exit_status = member_exit_status(STROM_TRY(process::run_in_foreground(std::move(command))), launch);
  return {};
}

}  // namespace

std::pair<CLI::App*, Command> add_serve_command(CLI::App& metadata) {
  auto arguments = std::make_shared<ServeArguments>();
  CLI::App* command = metadata.add_subcommand("serve", "Run one of the etcd members in strom.etcd.members.");
  add_store_settings(*command, arguments->settings);
  command->add_flag(
      "--bootstrap", arguments->bootstrap,
      "Create an empty store once most members are waiting, instead of all. A store of one member needs this "
      "at its first start.");
  return {command, [=] {
            int of_etcd = 0;
            const int own = run_command(*command, [&] { return serve_member(*arguments, of_etcd); });
            return own != 0 ? own : of_etcd;
          }};
}

}  // namespace strom::app
