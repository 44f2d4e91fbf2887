// InputSet: the files of one command, read as one sequence of records. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include "load/directory_values.h"
#include "load/input_file.h"

namespace strom::load {

class InputSet {
 public:
  struct Member {
    InputFile file;
    std::vector<DirectoryValue> values;
    double start = 0;  // This is the fraction of the input's bytes that precede the file.
    double share = 1;
  };

  // A single file is an input too. The names of its directories are ignored.
  InputSet(const InputFile& file) : members_{Member{file}} {}
  // Opens the files, directories and globs in `paths`, or standard input if there are none. Like
  // InputFile::open(), it may replace the process, so call it before the command has any effect.
  static Result<InputSet> open(const FileArguments& arguments, const std::vector<std::string>& paths);

  // There is at least one.
  const std::vector<Member>& members() const { return members_; }
  // Only the path, the format and the inferred layout differ between the files.
  const FileArguments& arguments() const { return members_[0].file.arguments(); }
  std::string name() const;
  bool has_format(FileFormat format) const;
  bool is_text() const { return !has_format(FileFormat::kArrow) && !has_format(FileFormat::kParquet); }
  // Whether the user named exactly one file, rather than several, a directory or a glob.
  bool is_single_file() const { return single_file_; }
  bool has_inferred_columns() const { return inferred_; }
  // Returns a text such as "a.csv, line 7" for a RowSource's file_index() and position().
  std::string place_text(size_t file_index, uint64_t position) const;

  // The input outlives the source.
  Result<std::unique_ptr<RowSource>> read(const ColumnMatcher& columns, LoadNotices& notices) const;
  // Returns the union of the files' columns, followed by those of the directories. Errors name the file.
  Result<std::vector<model::Column>> infer_columns(LoadNotices& notices);

 private:
  InputSet() = default;
  void weigh_members();
  Status refuse_notes() const;

  std::vector<Member> members_;
  bool single_file_ = true;
  bool formats_by_name_ = false;
  bool inferred_ = false;
};

// Reads the files in order, one open at a time, and adds the directories' values to their records.
std::unique_ptr<RowSource> read_in_sequence(const InputSet& input, const ColumnMatcher& columns,
                                            LoadNotices& notices);

}  // namespace strom::load
