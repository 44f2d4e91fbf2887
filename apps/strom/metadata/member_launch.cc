#include "strom/metadata/member_launch.h"

#include <cstring>

#include <unistd.h>

#include "metastore/etcd/launch.h"

namespace strom::app {

namespace {

// Clients and peers must both present a certificate of the CA.
Result<std::vector<std::string>> member_tls_flags(const Options& options) {
  const std::pair<std::string_view, Option<std::string>> files[] = {
      {"trusted-ca-file", option::kEtcdCaPath},
      {"cert-file", option::kEtcdCertificatePath},
      {"key-file", option::kEtcdKeyPath}};
  if (std::ranges::all_of(files, [&](const auto& file) { return options.get(file.second).empty(); }))
    return std::vector<std::string>();
  std::vector<std::string> flags{"--client-cert-auth", "--peer-client-cert-auth"};
  for (const auto& [flag, file] : files) {
    const std::string& path = options.get(file);
    const std::string_view key = option_rows()[file.row].key;
    if (path.empty())
      return make_error(ErrorCode::kInvalidConfig,
                        "{} is not set; TLS for etcd needs a CA, a certificate and a key", key);
    if (::access(path.c_str(), R_OK) != 0)
      return make_error(ErrorCode::kInvalidConfig, "{}: failed to read {}: {}", key, path,
                        std::strerror(errno));
    flags.push_back(fmt::format("--{}={}", flag, path));
    flags.push_back(fmt::format("--peer-{}={}", flag, path));
  }
  return flags;
}

}  // namespace

std::string member_url(const Options& options, const async::Address& address) {
  return (options.get(option::kEtcdCaPath).empty() ? "http://" : "https://") + address.to_string();
}

std::string initial_cluster_of(const Options& options, const std::vector<ListedMember>& members) {
  std::string text;
  for (const ListedMember& member : members)
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", member.name, member_url(options, member.peer));
  return text;
}

Result<bool> has_member_data(const std::filesystem::path& data_dir) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir / "member/wal", error)) {
    if (entry.path().extension() == ".wal") return true;
  }
  if (!error || error == std::errc::no_such_file_or_directory) return false;
  return make_error(ErrorCode::kStorage, "failed to read {}: {}", data_dir.string(), error.message());
}

Result<std::vector<std::string>> member_command_line(const Options& options, const MemberLaunch& launch) {
  const std::string executable = STROM_TRY(metastore::find_etcd(options.get(option::kEtcdExecutable)));
  if (::access(executable.c_str(), X_OK) != 0) {
    return make_error(ErrorCode::kInvalidConfig, "failed to execute {}: {}; check strom.etcd.executable",
                      executable, std::strerror(errno));
  }
  const ListedMember& member = launch.member;
  std::vector<std::string> command{
      executable,
      "--name=" + member.name,
      "--data-dir=" + launch.data_dir.string(),
      "--listen-client-urls=" + member_url(options, {launch.bind_address, member.client.port}),
      "--listen-peer-urls=" + member_url(options, {launch.bind_address, member.peer.port}),
      "--advertise-client-urls=" + member_url(options, member.client),
      "--initial-advertise-peer-urls=" + member_url(options, member.peer),
      "--initial-cluster=" + launch.initial_cluster,
      fmt::format("--initial-cluster-state={}", launch.is_new_store ? "new" : "existing"),
      fmt::format("--initial-cluster-token=strom-{}", launch.token),
      fmt::format("--quota-backend-bytes={}", options.get(option::kEtcdQuota).bytes)};
  std::ranges::move(metastore::required_etcd_flags(), std::back_inserter(command));
  std::ranges::move(STROM_TRY(member_tls_flags(options)), std::back_inserter(command));
  return command;
}

}  // namespace strom::app
