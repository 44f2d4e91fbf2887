#include "ingest/secrets.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <unistd.h>

#include "model/pipeline_registry.h"

namespace strom::ingest {

namespace {

constexpr size_t kMaxPasswordBytes = 4096;

// Returns the path without symbolic links.
Result<std::filesystem::path> checked_secret_file(std::string_view flag, const std::string& given,
                                                  const std::string& directory) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::weakly_canonical(given, error);
  if (!directory.empty()) {
    const std::filesystem::path root = std::filesystem::canonical(directory, error);
    if (error || std::mismatch(root.begin(), root.end(), path.begin(), path.end()).first != root.end()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "--{} {} is not below strom.ingest.secrets.dir; move the file to {}", flag, given,
                        directory);
    }
  }
  if (!std::filesystem::is_regular_file(path, error) || access(path.c_str(), R_OK) != 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "failed to read --{} {}; expected a regular file on the coordinator's machine that the "
                      "server's user may read",
                      flag, given);
  }
  return path;
}

}  // namespace

Result<std::string> read_source_password(const model::Pipeline& pipeline, const Options& options) {
  namespace setting = model::pipeline_setting;
  const std::string& directory = options.get(option::kIngestSecretsDir);
  for (const std::string_view flag : {setting::kCaFile, setting::kCertificateFile, setting::kKeyFile,
                                      setting::kRegistryCredentialsFile, setting::kRegistryCaFile}) {
    if (const std::string* path = pipeline.settings.find(flag))
      STROM_TRY(checked_secret_file(flag, *path, directory));
  }
  const std::string* path = pipeline.settings.find(setting::kPasswordFile);
  if (path == nullptr) return std::string();
  std::ifstream file(STROM_TRY(checked_secret_file(setting::kPasswordFile, *path, directory)));
  std::string password(kMaxPasswordBytes + 1, '\0');
  file.read(password.data(), std::ssize(password));
  password.resize(std::min(static_cast<size_t>(file.gcount()), password.find_first_of("\r\n")));
  if (password.empty() || password.size() > kMaxPasswordBytes || password.contains('\0')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "expected a password of 1 to {} bytes in the first line of {}", kMaxPasswordBytes,
                      *path);
  }
  return password;
}

}  // namespace strom::ingest
