// Users: the accounts that can log in with a password: those of the configuration, and those of `strom user`.
// A configured user hides a stored one of the same name. Immutable; any thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "auth/scram.h"
#include "auth/security_config.h"

namespace strom::auth {

inline constexpr size_t kMaxUserNameBytes = 128;

// kInvalidConfig unless it has 1 to kMaxUserNameBytes of [A-Za-z0-9_.@-], and is not reserved.
Status validate_user_name(std::string_view name);

struct Account {
  int64_t id = 0;  // random for a stored user, so that a recreated user is another account; 0 if configured
  int64_t created_ms = 0;
  int64_t modified_ms = 0;
  Verifiers verifiers = {};

  friend bool operator==(const Account&, const Account&) = default;
};

using Accounts = std::map<std::string, Account, std::less<>>;  // by user name

// ConfiguredPasswords with verifiers in place of the passwords.
struct ConfiguredAccounts {
  // The salts of configured and of unknown users are derived from it, so that both look like stored users.
  std::string salt_key;
  Accounts general = {};
  std::map<std::string, Accounts, std::less<>> by_listener = {};
  Accounts everywhere = {};

  // Takes a few milliseconds of CPU time per user.
  static ConfiguredAccounts derive(const ConfiguredPasswords& passwords, std::string salt_key);
};

class Users {
 public:
  Users(std::shared_ptr<const ConfiguredAccounts> configured, Accounts stored)
      : configured_(std::move(configured)), stored_(std::move(stored)) {}

  // Null for a user who is unknown on this listener.
  const Account* find(std::string_view listener, std::string_view name) const;
  // For an unknown user or an absent verifier, one that no password matches, with a salt that is the same
  // each time.
  Verifier verifier(std::string_view listener, std::string_view name, Hash hash) const;
  // On any listener.
  bool is_configured(std::string_view name) const;
  bool has_account(std::string_view name, int64_t id) const;

  const ConfiguredAccounts& configured() const { return *configured_; }
  const Accounts& stored() const { return stored_; }

 private:
  std::shared_ptr<const ConfiguredAccounts> configured_;
  Accounts stored_;
};

}  // namespace strom::auth
