#include "cli/login/password_cache.h"

#include <climits>
#include <cstdlib>
#include <mutex>

#include <unistd.h>

#include "cli/login/login.h"
#include "process/descriptor.h"

namespace strom::app {
namespace {

constexpr const char* kHandoverVariable = "STROM_PASSWORD_FD";

struct CachedPassword {
  std::mutex mutex;
  std::string user;
  std::string password;
};

CachedPassword& cached_password() {
  static CachedPassword cached;
  return cached;
}

// Empty if no password was handed over.
std::string take_handed_password() {
  const char* number = std::getenv(kHandoverVariable);
  const long descriptor = number != nullptr ? std::strtol(number, nullptr, 10) : -1;
  if (descriptor <= STDERR_FILENO) return {};
  const process::Descriptor pipe(static_cast<int>(descriptor));
  char bytes[PIPE_BUF];
  const ssize_t count = ::read(pipe.get(), bytes, sizeof(bytes));
  ::unsetenv(kHandoverVariable);
  return count > 0 ? std::string(bytes, static_cast<size_t>(count)) : std::string();
}

Result<std::string> read_new_password(const std::string& user, const std::string& file) {
  if (std::string handed = take_handed_password(); !handed.empty()) return handed;
  if (!file.empty()) return read_password_file(file);
  auto typed = prompt_password(fmt::format("Password for {}: ", user));
  if (typed.ok()) return typed;
  return make_error(ErrorCode::kInvalidConfig,
                    "no password for user '{}' ({}); use --password-file, $STROM_PASSWORD or a profile", user,
                    typed.error().message);
}

}  // namespace

Result<std::string> obtain_password(const std::string& user, const std::string& file) {
  CachedPassword& cached = cached_password();
  const std::scoped_lock lock(cached.mutex);
  if (cached.user != user) {
    cached.password = STROM_TRY(read_new_password(user, file));
    cached.user = user;
  }
  return cached.password;
}

// A password is at most PIPE_BUF bytes, so the write does not block.
void hand_over_password() {
  CachedPassword& cached = cached_password();
  const std::scoped_lock lock(cached.mutex);
  int ends[2];
  if (cached.password.empty() || ::pipe(ends) != 0) return;
  const process::Descriptor writer(ends[1]);
  if (::write(writer.get(), cached.password.data(), cached.password.size()) > 0)
    ::setenv(kHandoverVariable, std::to_string(ends[0]).c_str(), 1);
}

}  // namespace strom::app
