#include "load/file_list.h"

#include <cstring>
#include <filesystem>
#include <map>
#include <set>
#include <span>

#include <fnmatch.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "load/directory_values.h"
#include "load/file_warnings.h"
#include "load/input_file.h"

namespace strom::load {

namespace {

namespace fs = std::filesystem;

bool has_wildcard(std::string_view text) { return text.find_first_of("*?[") != std::string_view::npos; }

// Hadoop's writers mark checksums, logs and unfinished output this way.
bool is_hidden_name(std::string_view name) {
  return name.starts_with('.') || (name.starts_with('_') && !name.contains('=')) || name.ends_with(".crc");
}

// A shell's * matches these, so they are skipped even among the arguments.
bool is_job_marker(std::string_view name) {
  return name == "_SUCCESS" || name == "_temporary" || name == "_metadata" || name == "_common_metadata" ||
         name.starts_with("_started_") || name.starts_with("_committed_") || name.ends_with(".crc");
}

Error unreadable_path(const fs::path& path, std::error_code reason) {
  return make_error(ErrorCode::kInvalidConfig, "failed to read {}: {}", path.native(), reason.message());
}

Error too_many_files() {
  return make_error(ErrorCode::kInvalidConfig, "the input has more than {} files; load it in parts",
                    kMaxInputFiles);
}

Status refuse_lake_table(const fs::path& directory) {
  std::error_code ignored;
  for (const char* marker : {"_delta_log", ".hoodie", "metadata/version-hint.text", "snapshot/LATEST"}) {
    if (!fs::exists(directory / marker, ignored)) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "{} belongs to a lake table, whose data files may hold deleted and replaced rows; export "
        "the table's current rows, and load those",
        (directory / marker).native());
  }
  return {};
}

struct NaturalOrder {
  bool operator()(const std::string& a, const std::string& b) const {
    return ::strverscmp(a.c_str(), b.c_str()) < 0;
  }
};

// Finds the files of one directory or glob.
class FileSearch {
 public:
  using Pattern = std::span<const std::string>;

  explicit FileSearch(FileWarnings& warnings) : warnings_(warnings) {}

  // Adds what matches `pattern` below `path`. A directory that matches stands for all files in it.
  Status visit(const fs::path& path, Pattern pattern) {
    std::error_code reason;
    const fs::file_status status = fs::status(path.empty() ? "." : path, reason);
    if (fs::is_directory(status)) return visit_directory(path, pattern);
    std::error_code ignored;
    const bool matches = pattern.empty() || (pattern.size() == 1 && pattern[0] == "**");
    if (status.type() == fs::file_type::not_found && !(matches && fs::is_symlink(path, ignored))) return {};
    if (reason) return unreadable_path(path, reason);
    if (!matches) return {};
    if (!fs::is_regular_file(status)) {
      warnings_.add(path.native(), "skipped, because it is not a regular file");
      return {};
    }
    found_.insert(path.native());
    return found_.size() > kMaxInputFiles ? too_many_files() : Status();
  }

  std::vector<std::string> found() const { return {found_.begin(), found_.end()}; }

 private:
  Status visit_directory(const fs::path& path, Pattern pattern) {
    if (!pattern.empty() && !has_wildcard(pattern[0])) return visit(path / pattern[0], pattern.subspan(1));
    STROM_TRY(refuse_lake_table(path));
    if (!pattern.empty() && pattern[0] != "**") return visit_entries(path, pattern[0], pattern.subspan(1));
    if (pattern.size() > 1) STROM_TRY(visit(path, pattern.subspan(1)));
    std::error_code reason;
    fs::path real = fs::canonical(path.empty() ? "." : path, reason);
    if (reason) return unreadable_path(path, reason);
    if (contains(ancestors_, real)) return {};  // A link leads back to a directory that is being listed.
    ancestors_.push_back(std::move(real));
    STROM_TRY(visit_entries(path, "*", pattern));
    ancestors_.pop_back();
    return {};
  }

  Status visit_entries(const fs::path& path, const std::string& wildcard, Pattern rest) {
    std::error_code reason;
    for (fs::directory_iterator entry(path.empty() ? "." : path, reason);
         !reason && entry != fs::directory_iterator(); entry.increment(reason)) {
      const std::string name = entry->path().filename();
      if (name != wildcard && ::fnmatch(wildcard.c_str(), name.c_str(), 0) != 0) continue;
      if (to_lower(name) == "readme.txt") {
        warnings_.add((path / name).native(), "skipped as documentation; name it to load it");
      } else if (!is_hidden_name(name) || is_hidden_name(wildcard)) {
        STROM_TRY(visit(path / name, rest));
      } else if (rest.empty() && name.starts_with('_') && format_by_name(name) != FileFormat::kByName) {
        warnings_.add((path / name).native(), "skipped, because its name starts with _; name it to load it");
      }
    }
    return reason ? unreadable_path(path, reason) : Status();
  }

  FileWarnings& warnings_;
  std::set<std::string, NaturalOrder> found_;
  std::vector<fs::path> ancestors_;
};

Result<std::vector<std::string>> expand_argument(const std::string& argument, FileWarnings& warnings) {
  std::error_code ignored;
  const fs::path path(argument);
  const bool glob = has_wildcard(argument) && !fs::exists(path, ignored);
  if (argument == "-" || (!glob && !fs::is_directory(path, ignored))) return std::vector{argument};
  FileSearch search(warnings);
  const std::vector<std::string> pattern(path.begin(), path.end());
  STROM_TRY(glob ? search.visit({}, pattern) : search.visit(path, {}));
  std::vector<std::string> found = search.found();
  if (!found.empty()) return found;
  return make_error(ErrorCode::kInvalidConfig, "no file {} {}; names that start with . or _ are skipped{}",
                    glob ? "matches" : "found in", argument,
                    glob && !argument.contains("**") ? ", and only ** matches across directories" : "");
}

// The error quotes only the scheme, because the rest of a URL may have a password or a signature.
Status refuse_url(const std::string& argument) {
  const size_t end = argument.find("://");
  std::error_code ignored;
  if (end == std::string::npos || end == 0 || argument.find('/') < end || fs::exists(argument, ignored))
    return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "expected a local path, found a URL ({}://…); download the file, and give its path",
                    excerpt(argument.substr(0, end)));
}

// A pipe has no canonical path, and is known by its name.
std::string file_identity(const std::string& path) {
  std::error_code reason;
  const fs::path real = fs::canonical(path, reason);
  return reason || path == "-" ? path : real.native();
}

}  // namespace

Result<FileList> list_files(const std::vector<std::string>& arguments) {
  FileList list;
  FileWarnings warnings(list.warnings);
  std::map<std::string, size_t> listed;
  for (const std::string& argument : arguments) {
    STROM_TRY(refuse_url(argument));
    if (arguments.size() > 1 && is_job_marker(fs::path(argument).filename().native())) continue;
    std::vector<std::string> paths = STROM_TRY(expand_argument(argument, warnings));
    for (std::string& path : paths) {
      const auto [first, added] = listed.try_emplace(file_identity(path), list.paths.size());
      if (added) {
        list.paths.push_back(std::move(path));
      } else if (directory_values(path) == directory_values(list.paths[first->second])) {
        warnings.add(path, "the input includes this file more than once; it is loaded once");
      } else {
        return make_error(ErrorCode::kInvalidConfig,
                          "{} and {} are one file in different key=value directories; name only one of them",
                          list.paths[first->second], path);
      }
    }
    if (list.paths.size() > kMaxInputFiles) return too_many_files();
  }
  if (list.paths.empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "no file to load: the input has only markers such as _SUCCESS");
  warnings.finish();
  return list;
}

}  // namespace strom::load
