// FlightLogins: finds the user of a Flight SQL call from its Authorization header. The cluster verifies
// passwords, and each query logs in again, so a token gives no access that its password has lost. Any thread.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "base/result.h"
#include "client/basic_credentials.h"

namespace strom::sql {

// Logs in to the cluster. kAuthenticate if it rejects the password.
using VerifyLogin = std::function<Status(const client::BasicCredentials&)>;

class FlightLogins {
 public:
  explicit FlightLogins(VerifyLogin verify) : verify_(std::move(verify)) {}

  // For a Basic header, or a Bearer header with a token of issue_token(). Otherwise kAuthenticate.
  Result<client::BasicCredentials> identify(std::string_view header);
  // For verified credentials. A user has one token, which a login with another password replaces.
  Result<std::string> issue_token(const client::BasicCredentials& credentials);
  // Ends the token of credentials that the cluster has rejected.
  void forget(const client::BasicCredentials& credentials);

 private:
  struct Login {
    client::BasicCredentials credentials;
    std::string token;
  };

  const VerifyLogin verify_;
  std::mutex mutex_;
  std::map<std::string, Login> logins_;  // by user
};

}  // namespace strom::sql
