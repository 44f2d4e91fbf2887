// strom user: list, create, passwd, drop.
#include <algorithm>
#include <iostream>

#include <unistd.h>

#include "auth/users.h"
#include "cli/commands.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "cli/session.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

struct UserArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string name;
  std::string password_file;
  bool generate = false;
  bool lenient = false;  // --if-exists, --if-not-exists
};

Result<std::string> new_password(const UserArguments& arguments) {
  if (arguments.generate) return auth::random_hex(16);
  if (!arguments.password_file.empty()) return read_password_file(arguments.password_file);
  if (::isatty(STDIN_FILENO) == 0) {
    std::string line(auth::kMaxPasswordBytes + 3, '\0');  // a longer line is cut, and then refused
    std::cin.getline(line.data(), std::ssize(line));
    line.resize(line.find_first_of(std::string_view("\r\0", 2)));
    if (!line.empty()) return line;
    return make_error(
        ErrorCode::kInvalidConfig,
        "standard input has no password; pipe one in, or use --new-password-file or --generate");
  }
  std::string password = STROM_TRY(prompt_password(fmt::format("New password for {}: ", arguments.name)));
  if (password == STROM_TRY(prompt_password("Repeat the new password: "))) return password;
  return make_error(ErrorCode::kInvalidConfig, "the two passwords differ; nothing was changed");
}

Status store_password(const UserArguments& arguments, Session& session, bool create) {
  STROM_TRY(auth::validate_user_name(arguments.name));
  const std::string password = STROM_TRY(new_password(arguments));
  const auto if_exists = arguments.lenient ? client::IfExists::kIgnore : client::IfExists::kFail;
  STROM_TRY(session.ask([&](Admin& admin, Deadline until) {
    return create ? admin.create_user(arguments.name, password, if_exists, until)
                  : admin.set_password(arguments.name, password, until);
  }));
  if (std::ranges::any_of(password, [](char c) { return static_cast<uint8_t>(c) >= 0x80; })) {
    fmt::print(stderr,
               "warning: the password is not ASCII; PostgreSQL clients normalize it (SASLprep), and cannot "
               "log in if that changes it\n");
  }
  return arguments.generate ? write_out(stdout, password + "\n") : Status();
}

Status drop_user(const UserArguments& arguments, Session& session) {
  const auto if_missing = arguments.lenient ? client::IfMissing::kIgnore : client::IfMissing::kFail;
  return session.ask(&Admin::drop_user, arguments.name, if_missing);
}

Status list_users(const UserArguments& arguments, Session& session) {
  const auto users = STROM_TRY(session.ask(&Admin::list_users));
  Json list = Json::array();
  TextTable table({"user", "source", "super user", "created", "password changed"});
  for (const client::UserInfo& user : users) {
    const std::string source = user.configured ? "configuration" : "stored";
    list.push_back({{"name", user.name},
                    {"source", source},
                    {"super_user", user.super_user},
                    {"created", json_of(user.created)},
                    {"modified", json_of(user.modified)}});
    table.add({user.name, source, user.super_user ? "yes" : "no",
               user.configured ? "" : time_text(user.created),
               user.configured ? "" : time_text(user.modified)});
  }
  return arguments.output == Output::kJson ? print_json(list) : write_out(stdout, table.take());
}

CLI::App* add_user_subcommand(CLI::App& group, const std::string& name, std::string help,
                              UserArguments& arguments) {
  CLI::App* command = group.add_subcommand(name, std::move(help));
  if (name != "list") command->add_option("NAME", arguments.name, "Name of the user.")->required();
  if (name == "create" || name == "passwd") {
    CLI::Option* file =
        command->add_option("--new-password-file", arguments.password_file,
                            "File whose first line is the new password. By default it is read from "
                            "the terminal, or from standard input.");
    command->add_flag("--generate", arguments.generate, "Generate a random password and print it.")
        ->excludes(file);
  }
  add_server_options(*command, arguments.server);
  return command;
}

}  // namespace

Command add_user_command(CLI::App& app) {
  auto arguments = std::make_shared<UserArguments>();
  CLI::App* group = app.add_subcommand("user", "List, create and drop users, and change their passwords.");
  group->require_subcommand(1);
  CLI::App* list = add_user_subcommand(*group, "list", "List the users.", *arguments);
  add_output_option(*list, arguments->output);
  CLI::App* create =
      add_user_subcommand(*group, "create", "Create a user. `strom acl grant` gives it rights.", *arguments);
  create
      ->add_flag("--if-not-exists", arguments->lenient,
                 "Succeed, and keep the password, if the user already exists.")
      ->excludes("--generate");
  CLI::App* passwd = add_user_subcommand(*group, "passwd",
                                         "Change a user's password. Open connections stay open.", *arguments);
  CLI::App* drop = add_user_subcommand(*group, "drop",
                                       "Drop a user and close its connections. Its ACLs remain.", *arguments);
  drop->add_flag("--if-exists", arguments->lenient, "Succeed if the user does not exist.");
  const auto storing = [](bool is_new) {
    return [is_new](const UserArguments& given, Session& session) {
      return store_password(given, session, is_new);
    };
  };
  return choose({with_session(list, arguments, list_users), with_session(create, arguments, storing(true)),
                 with_session(passwd, arguments, storing(false)), with_session(drop, arguments, drop_user)});
}

}  // namespace strom::app
