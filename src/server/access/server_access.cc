#include "server/access/server_access.h"

#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logging.h"
#include "rpc/login.h"
#include "server/access/guard.h"

namespace strom::server {
namespace {

// Beyond this backlog, events go to the server log instead of the audit file.
constexpr size_t kMaxQueuedAuditEvents = 65536;

// async::Disk cannot append or restrict a new file to its owner. The file is opened for each write, so that
// rotating it needs no signal.
Status write_private_file(const std::string& path, int flags, std::string_view text) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0600);
  int error = file < 0 ? errno : 0;
  while (error == 0 && !text.empty()) {
    const ssize_t written = ::write(file, text.data(), text.size());
    if (written >= 0) text.remove_prefix(static_cast<size_t>(written));
    if (written < 0 && errno != EINTR) error = errno;
  }
  if (file >= 0) ::close(file);
  if (error == 0) return {};
  return make_error(ErrorCode::kInvalidConfig, "failed to write {}: {}", path,
                    std::generic_category().message(error));
}

Result<std::string> admin_password(async::Disk& disk, const std::string& path, bool standalone) {
  if (!disk.may_exist(path)) {
    if (!standalone) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{} does not exist; create it with the same password on every server of the cluster",
                        path);
    }
    STROM_TRY(write_private_file(path, O_EXCL | O_SYNC, auth::random_hex(16) + "\n"));
    log_info("auth", "generated a password user={} file={}", auth::kAdminUser, path);
  }
  if (struct stat facts{};
      ::stat(path.c_str(), &facts) == 0 && (facts.st_mode & (S_IROTH | S_IWOTH | S_IWGRP)) != 0) {
    log_warn("auth", "other users can read or change the admin password, run chmod 600 file={} mode={:04o}",
             path, facts.st_mode & 07777);
  }
  const Buffer content = STROM_TRY(disk.read_file(path, 64 * 1024));
  const std::string_view text = as_text(content);
  std::string password(text.substr(0, text.find_first_of("\r\n")));
  STROM_TRY(auth::validate_password(password));
  return password;
}

}  // namespace

Result<std::unique_ptr<ServerAccess>> ServerAccess::open(async::Runtime& runtime, const Options& options,
                                                         bool standalone, const MetricScope& metrics) {
  auth::SecurityConfig config = STROM_TRY(auth::SecurityConfig::from(options, standalone));
  STROM_TRY(auth::DynamicSecurity::from(options));
  for (const std::string& warning : config.warnings) log_warn("auth", "{}", warning);
  std::unique_ptr<ServerAccess> access(new ServerAccess(runtime, options));
  if (const std::string& path = options.get(option::kAdminPasswordFile); !path.empty()) {
    auto password = admin_password(runtime.disk(), path, standalone);
    if (!password.ok()) {
      return make_error(ErrorCode::kInvalidConfig, "strom.security.admin.password-file: {}",
                        password.error().message);
    }
    access->admin_.emplace(auth::kAdminUser, *std::move(password));
  }
  auth::AuditLog::Sink audit = auth::log_audit_event;
  if (const std::string& path = options.get(option::kAuditFile); config.audit && !path.empty()) {
    audit = STROM_TRY(access->open_audit_file(path));
  }
  if (config.requires_login()) access->login_worker_ = runtime.make_writer("login");
  access->control_ = std::make_unique<auth::AccessControl>(std::move(config), runtime.clock(),
                                                           metrics.child("security"), std::move(audit));
  return access;
}

Result<auth::AuditLog::Sink> ServerAccess::open_audit_file(const std::string& path) {
  if (const Status writable = write_private_file(path, O_APPEND, ""); !writable.ok()) {
    return make_error(ErrorCode::kInvalidConfig, "strom.audit.file: {}", writable.error().message);
  }
  audit_writer_ = runtime_.make_writer("audit");
  return auth::AuditLog::Sink([this, &path](auth::AuditEvent event) {
    if (queued_audit_events_ >= kMaxQueuedAuditEvents) return auth::log_audit_event(event);
    ++queued_audit_events_;
    audit_writer_->submit([this, &path, event = std::move(event)]() mutable {
      if (const Status written = write_private_file(path, O_APPEND, event.to_json() + "\n"); !written.ok()) {
        event.fields.emplace_back("audit_file_error", written.error().message);
        auth::log_audit_event(event);
      }
      --queued_audit_events_;
    });
  });
}

void ServerAccess::protect(rpc::ConnectionHost& host, rpc::Dispatcher& dispatcher, Services& services,
                           size_t max_connections) {
  hosts_.push_back(&host);
  // Half of a shard's connections are left to clients that have logged in.
  const size_t share = static_cast<size_t>(options_.get(option::kLoginMaxPending)) / runtime_.shards();
  const rpc::LoginLimits limits{.timeout = options_.get(option::kLoginTimeout),
                                .max_pending = std::max<size_t>(std::min(share, max_connections / 2), 1)};
  host.protect(*control_, login_worker_.get(), limits);
  if (is_secured() || control_->config().audit) install_guard(dispatcher, services);
}

AccessStore& ServerAccess::open_store(metastore::Metastore& store) {
  store_ = std::make_unique<AccessStore>(runtime_, store, *control_, admin_, [this] {
    for (rpc::ConnectionHost* host : hosts_) host->close_removed_users();
  });
  return *store_;
}

}  // namespace strom::server
