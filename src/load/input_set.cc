#include "load/input_set.h"

#include <filesystem>

#include "base/display_text.h"
#include "load/file_list.h"
#include "load/file_warnings.h"
#include "load/schema_guess.h"

namespace strom::load {

Result<InputSet> InputSet::open(const FileArguments& arguments, const std::vector<std::string>& paths) {
  if (paths.empty()) return open(arguments, {"-"});
  const FileList list = STROM_TRY(list_files(paths));
  InputSet input;
  input.single_file_ = paths.size() == 1 && list.paths == paths;
  for (const std::string& path : list.paths) {
    FileArguments own = arguments;
    own.file = path;
    Result<InputFile> file = InputFile::open(std::move(own));
    if (!file.ok() && input.single_file_) return file.error();
    if (!file.ok()) {
      return reword(file.error(), "{}. Nothing was loaded; a glob such as 'data/**/*.csv' selects files",
                    file.error().message);
    }
    input.members_.push_back({*std::move(file), directory_values(path)});
  }
  // Such a file has a field for every column, wherever it is stored.
  if (input.single_file_ && arguments.read.no_header) input.members_[0].values.clear();
  input.weigh_members();
  for (const std::string& warning : list.warnings) fmt::print(stderr, "warning: {}\n", printable(warning));
  return input;
}

void InputSet::weigh_members() {
  double total = 0;
  for (Member& member : members_) {
    std::error_code reason;
    const uintmax_t bytes = std::filesystem::file_size(member.file.arguments().file, reason);
    member.start = total;
    member.share = reason ? 1 : static_cast<double>(bytes + 1);
    total += member.share;
  }
  for (Member& member : members_) {
    member.start /= total;
    member.share /= total;
  }
}

std::string InputSet::name() const {
  return members_.size() == 1 ? members_[0].file.name()
                              : fmt::format("the input of {} files", members_.size());
}

bool InputSet::has_format(FileFormat format) const {
  return std::ranges::any_of(members_,
                             [&](const Member& one) { return one.file.arguments().format == format; });
}

std::string InputSet::place_text(size_t file_index, uint64_t position) const {
  const InputFile& file = members_.at(file_index).file;
  if (position == 0) return printable(file.name());
  return fmt::format("{}, {} {}", printable(file.name()), file.is_text() ? "line" : "row", position);
}

Result<std::unique_ptr<RowSource>> InputSet::read(const ColumnMatcher& columns, LoadNotices& notices) const {
  if (members_.size() == 1 && members_[0].values.empty()) return members_[0].file.read(columns, notices);
  return read_in_sequence(*this, columns, notices);
}

Result<std::vector<model::Column>> InputSet::infer_columns(LoadNotices& notices) {
  inferred_ = true;
  SchemaGuess guess;
  FileWarnings warnings(notices.warnings);
  for (Member& member : members_) {
    const std::string name = member.file.name();
    guess.start_file({.name = name, .start = member.start, .share = member.share});
    LoadNotices own;
    if (const Status read = member.file.inspect(guess, single_file_ ? notices : own); !read.ok())
      return in_context(read.error(), "{}", printable(name));
    for (const std::string& warning : own.warnings) warnings.add(name, warning);
  }
  warnings.finish();
  if (guess.empty())
    return make_error(ErrorCode::kCorruptRecord, "{} has no columns: it is empty, or needs another --format",
                      name());
  for (const Member& member : members_) {
    for (const DirectoryValue& value : member.values) {
      if (!single_file_) guess.add_directory_value(value, arguments().read.cells);
    }
  }
  return guess.columns(notices);
}

}  // namespace strom::load
