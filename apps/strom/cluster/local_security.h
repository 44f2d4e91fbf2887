// The secrets of a local cluster (local_cluster.h).
//     DIRECTORY/security/   ca.pem, server.pem, server.key, {admin,server}.password, profiles;
//                           etcd-ca.pem, etcd.pem and etcd.key, or zookeeper.password
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/options.h"
#include "rpc/client_security.h"

namespace strom::app {

// Whether `strom cluster start --secure` has been used with this directory.
bool is_secured_cluster(const std::filesystem::path& directory);
std::filesystem::path cluster_profiles_file(const std::filesystem::path& directory);
// Creates the files that are missing, and returns the servers' settings for TLS, logins and ACLs. `address`
// is the coordinator's.
Result<std::vector<OptionSetting>> secure_cluster(const std::filesystem::path& directory,
                                                  const std::string& address, bool uses_etcd);

// Removes from `options` (key=value) those that are secret or that decide how to log in. They belong in
// server.yaml, not in the servers' arguments, which every user can read.
Result<std::vector<OptionSetting>> take_security_options(std::vector<std::string>& options);
// Writes a server.yaml that only its owner can read.
Status write_server_config(const std::filesystem::path& target, const std::vector<OptionSetting>& settings);
// The servers' own TLS settings and login, from such a file.
Result<rpc::ClientSecurity> server_login(const std::filesystem::path& config);

}  // namespace strom::app
