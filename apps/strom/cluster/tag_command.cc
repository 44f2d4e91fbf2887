// strom cluster tag: which tablet servers will go, or are being worked on.
#include "cli/session.h"
#include "strom/commands.h"

namespace strom::app {

using async::Deadline;
using client::Admin;
using model::ServerTag;

namespace {

constexpr const char* kPermanent = "permanent-offline";
constexpr const char* kTemporary = "temporary-offline";

struct Arguments {
  ServerArguments server;
  std::vector<int32_t> servers;
  std::string tag;
  bool remove = false;
};

Status set_tag(const Arguments& arguments, Session& session) {
  const std::vector<model::ServerId> servers(arguments.servers.begin(), arguments.servers.end());
  const auto tag = arguments.tag == kPermanent ? ServerTag::kPermanentOffline : ServerTag::kTemporaryOffline;
  const Status done = session.ask([&](Admin& admin, Deadline until) {
    return arguments.remove ? admin.untag_servers(servers, tag, until)
                            : admin.tag_servers(servers, tag, until);
  });
  switch (done.code()) {
    case ErrorCode::kServerNotExist:
      return reword(done.error(), "{}; `strom cluster status` lists the servers", done.error().message);
    case ErrorCode::kSeverTagAlreadyExist:
      return reword(done.error(), "{}. To remove it, run this command with the old tag and --remove",
                    done.error().message);
    default:
      return done;
  }
}

}  // namespace

std::pair<CLI::App*, Command> add_tag_command(CLI::App& cluster) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = cluster.add_subcommand("tag",
                                             "Tag tablet servers, so that a rebalance drains them. Those "
                                             "tagged permanent-offline also receive no new tables.");
  command->validate_positionals();  // what is no number is the tag
  command->add_option("SERVER", arguments->servers, "IDs of the tablet servers.")
      ->required()
      ->check(CLI::NonNegativeNumber);
  command->add_option("TAG", arguments->tag, "Whether the servers go offline permanently or temporarily.")
      ->required()
      ->check(CLI::IsMember({kPermanent, kTemporary}))
      ->option_text(std::string(kPermanent) + "|" + kTemporary);
  command->add_flag("--remove", arguments->remove, "Remove the tag.");
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, set_tag);
}

}  // namespace strom::app
