// InputFile: a file or standard input with its format, compression and encoding. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <memory>
#include <string>

#include "load/row_source.h"

namespace strom::load {

enum class FileFormat : uint8_t { kByName, kCsv, kTsv, kJson, kArrow, kParquet };
enum class FileCompression : uint8_t { kNone, kGzip, kZstd };

struct LoadHook;

struct FileArguments {
  std::string file = "-";
  FileFormat format = FileFormat::kByName;
  std::string delimiter;
  std::string escape;
  std::string encoding;
  ReadOptions read;
  uint64_t skip_rows = 0;
  bool dry_run = false;
  bool has_evolve_option = false;
  bool evolve = false;       // The command calls evolve_table() before it loads.
  std::string shown_name;    // If set, it stands for the path in messages and gives the extension.
  LoadHook* hook = nullptr;  // If set, it outlives the load.

  // Whether messages may recommend --evolve.
  bool offers_evolve() const { return has_evolve_option && !evolve && !read.no_header; }
};

// Returns kByName if the extension is not that of a supported format.
FileFormat format_by_name(const std::string& name);

class InputFile;
class SchemaGuess;

// The readers that need Arrow C++. Only strom-lake has them.
struct ArrowReaders {
  Result<std::unique_ptr<text::ByteStream>> (*decompress)(std::unique_ptr<text::ByteStream>, FileCompression);
  Result<std::unique_ptr<RowSource>> (*read)(const InputFile&, ReadContext);
  Status (*inspect)(const InputFile&, SchemaGuess&);
};
void set_arrow_readers(const ArrowReaders& readers);
// Sets what a program without those readers does with a file that needs them. `hand_over` replaces the
// process, and returns only if that fails.
void set_arrow_fallback(Error (*hand_over)());

class InputFile {
 public:
  // If the file needs ArrowReaders and there are none, the fallback replaces the process,
  // so call this before the command has any effect. kInvalidConfig if the file is unreadable or
  // its format unknown.
  static Result<InputFile> open(FileArguments arguments);

  const FileArguments& arguments() const { return arguments_; }
  std::string name() const {
    if (!arguments_.shown_name.empty()) return arguments_.shown_name;
    return arguments_.file == "-" ? "standard input" : arguments_.file;
  }
  bool is_text() const {
    return arguments_.format == FileFormat::kCsv || arguments_.format == FileFormat::kJson;
  }
  // Whether the path can be read at any position, as it is.
  bool is_seekable() const { return regular_ && compression_ == FileCompression::kNone; }
  // From the start, decompressed. A pipe can be read only once.
  Result<std::unique_ptr<text::ByteStream>> bytes() const;

  // The file outlives the source.
  Result<std::unique_ptr<RowSource>> read(const ColumnMatcher& columns, LoadNotices& notices) const;
  // Reads the whole file, which must not be a pipe, and keeps its layout for read().
  Result<std::vector<model::Column>> infer_columns(LoadNotices& notices);
  // Does the same, but adds the columns to those of other files.
  Status inspect(SchemaGuess& schema, LoadNotices& notices);

 private:
  explicit InputFile(FileArguments arguments) : arguments_(std::move(arguments)) {}
  Status recognize();
  Result<std::unique_ptr<text::ByteStream>> text() const;

  FileArguments arguments_;
  FileCompression compression_ = FileCompression::kNone;
  bool regular_ = false;
};

}  // namespace strom::load
