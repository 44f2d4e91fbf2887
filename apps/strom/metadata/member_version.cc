#include "strom/metadata/member_version.h"

#include <charconv>

#include "async/posix_disk.h"
#include "process/child.h"
#include "strom/metadata/member_launch.h"

namespace strom::app {

namespace {

constexpr size_t kMaxVersionBytes = 4096;

// Returns N of the output of `etcd --version` for a version 3.N.
std::optional<int> minor_version_in(std::string_view text) {
  constexpr std::string_view kPrefix = "etcd Version: 3.";
  uint16_t minor = 0;
  if (!text.starts_with(kPrefix) ||
      std::from_chars(text.data() + kPrefix.size(), text.data() + text.size(), minor).ec != std::errc())
    return std::nullopt;
  return minor;
}

std::string version_output_of(const std::string& executable) {
  const auto child = process::Child::start({.command = {std::filesystem::absolute(executable), "--version"},
                                            .output = process::Stream::kMemoryFile});
  return child.ok() && (*child)->wait().success()
             ? process::read_memory_file((*child)->output(), 0, kMaxVersionBytes)
             : "";
}

}  // namespace

Status record_member_version(const std::string& executable, const std::filesystem::path& data_dir) {
  const std::string output = version_output_of(executable);
  const std::optional<int> own = minor_version_in(output);
  if (!own)
    return make_error(ErrorCode::kInvalidConfig,
                      "`{} --version` does not report etcd 3; check strom.etcd.executable", executable);
  const auto disk = async::make_posix_disk();
  const std::string file = data_dir / "etcd-version";
  const auto recorded = disk->read_file(file, kMaxVersionBytes);
  const std::optional<int> before = recorded.ok() ? minor_version_in(as_text(*recorded)) : std::nullopt;
  if (before == own) return {};
  if (before && std::abs(*own - *before) > 1 && STROM_TRY(has_member_data(data_dir))) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "{0} has data of etcd 3.{1}, but {2} is 3.{3}, and etcd cannot skip versions. Set "
        "strom.etcd.executable to an etcd 3.{1}, and see docs/operations/metadata-store.md#versions",
        data_dir.string(), *before, executable, *own);
  }
  if (std::error_code ignored; std::filesystem::create_directories(data_dir, ignored))
    std::filesystem::permissions(data_dir, std::filesystem::perms::owner_all, ignored);
  return disk->replace_file(file, as_bytes(output));
}

}  // namespace strom::app
