#include "load/input_set.h"

#include <filesystem>
#include <set>

#include "base/display_text.h"
#include "base/strings.h"
#include "load/file_list.h"
#include "load/file_warnings.h"
#include "load/schema_guess.h"

namespace strom::load {

namespace {

// A file that cannot be read has no columns here; inference then reports its error.
std::set<std::string> folded_columns(InputFile file) {
  LoadNotices ignored;
  std::set<std::string> names;
  const auto columns = file.infer_columns(ignored);
  if (!columns.ok()) return names;
  for (const model::Column& column : *columns) names.insert(folded_name(column.name));
  return names;
}

}  // namespace

Result<InputSet> InputSet::open(const FileArguments& arguments, const std::vector<std::string>& paths) {
  if (paths.empty()) return open(arguments, {"-"});
  const FileList list = STROM_TRY(list_files(paths));
  InputSet input;
  input.formats_by_name_ = arguments.format == FileFormat::kByName;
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

// A .txt file counts as CSV, but one that shares no column with the files of other types is not their data.
Status InputSet::refuse_notes() const {
  const auto is_txt = [](const Member& member) { return to_lower(member.file.name()).ends_with(".txt"); };
  if (!formats_by_name_ || std::ranges::all_of(members_, is_txt) || std::ranges::none_of(members_, is_txt))
    return {};
  std::set<std::string> data_columns;
  for (const Member& member : members_) {
    if (!is_txt(member)) data_columns.merge(folded_columns(member.file));
  }
  for (const Member& member : members_) {
    if (!is_txt(member)) continue;
    const std::set<std::string> own = folded_columns(member.file);
    if (own.empty() || data_columns.empty() ||
        std::ranges::any_of(own, [&](const auto& name) { return data_columns.contains(name); }))
      continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "{} shares no column with the other files, and may be a note. Nothing was loaded; a glob "
        "such as 'data/**/*.csv' selects files, and --format csv reads all of them",
        printable(member.file.name()));
  }
  return {};
}

Result<std::vector<model::Column>> InputSet::infer_columns(LoadNotices& notices) {
  STROM_TRY(refuse_notes());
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
