#include "text/byte_stream.h"

#include <atomic>
#include <csignal>
#include <system_error>

#include <fcntl.h>
#include <iconv.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/display_text.h"
#include "text/workbook.h"

namespace strom::text {

namespace {

constexpr size_t kReadChunkBytes = size_t{256} << 10;
constexpr int kInterruptCheckMs = 100;  // another thread may get the signal

std::atomic<bool> interrupt_seen = false;

class FileBytes final : public ByteStream {
 public:
  FileBytes(int fd, int64_t size) : fd_(fd), size_(size), chunk_(kReadChunkBytes, '\0') {}
  ~FileBytes() override { close(fd_); }

  Result<std::string_view> next() override {
    while (!interrupted()) {
      if (!readable(kInterruptCheckMs)) continue;
      const ssize_t count = read(fd_, chunk_.data(), chunk_.size());
      if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
      if (count < 0)
        return make_error(ErrorCode::kStorage, "read failed: {}", std::generic_category().message(errno));
      position_ += count;
      return std::string_view(chunk_.data(), static_cast<size_t>(count));
    }
    return make_error(ErrorCode::kStorage, "interrupted");
  }
  bool ready() const override { return readable(0); }
  std::optional<double> progress() const override {
    return size_ > 0 ? std::optional(static_cast<double>(position_) / static_cast<double>(size_))
                     : std::nullopt;
  }

 private:
  bool readable(int timeout_ms) const {
    pollfd watched{fd_, POLLIN, 0};
    return size_ > 0 || poll(&watched, 1, timeout_ms) > 0;
  }

  const int fd_;
  const int64_t size_;
  int64_t position_ = 0;
  std::string chunk_;
};

class StringBytes final : public ByteStream {
 public:
  StringBytes(std::string text, size_t chunk_bytes) : text_(std::move(text)), chunk_bytes_(chunk_bytes) {}
  Result<std::string_view> next() override {
    const std::string_view chunk = std::string_view(text_).substr(position_, chunk_bytes_);
    position_ += chunk.size();
    return chunk;
  }

 private:
  const std::string text_;
  const size_t chunk_bytes_;
  size_t position_ = 0;
};

class DecodedText final : public ByteStream {
 public:
  explicit DecodedText(std::unique_ptr<ByteStream> bytes) : bytes_(std::move(bytes)) {}
  ~DecodedText() override {
    if (converter_) iconv_close(*converter_);
  }

  Status start(std::string encoding) {
    while (pending_.size() < 4 && !pending_.contains('\n') && !ended_) STROM_TRY(read_more());
    if (pending_.starts_with("\x1f\x8b") || pending_.starts_with("\x28\xb5\x2f\xfd")) {
      return make_error(ErrorCode::kCorruptRecord,
                        "the input is compressed: name the file, or decompress it into the pipe");
    }
    if (is_workbook(pending_)) return make_error(ErrorCode::kCorruptRecord, "the input {}", kWorkbookProblem);
    const auto remove_mark = [&](std::string_view mark, const char* name) {
      if (!pending_.starts_with(mark)) return false;
      pending_.erase(0, mark.size());
      encoding = name;
      return true;
    };
    const bool marked = remove_mark("\xef\xbb\xbf", "") || remove_mark({"\xff\xfe\0\0", 4}, "UTF-32LE") ||
                        remove_mark("\xff\xfe", "UTF-16LE") || remove_mark("\xfe\xff", "UTF-16BE");
    if (!marked && encoding.empty() && pending_.size() >= 4) {
      if (pending_[1] == '\0' && pending_[3] == '\0') encoding = "UTF-16LE";
      if (pending_[0] == '\0' && pending_[2] == '\0') encoding = "UTF-16BE";
    }
    if (encoding.empty()) return {};
    encoding_ = encoding == "latin-1" ? "latin1" : encoding;
    const iconv_t converter = iconv_open("UTF-8", encoding_.c_str());
    if (reinterpret_cast<intptr_t>(converter) == -1) {
      return make_error(ErrorCode::kInvalidConfig,
                        "--encoding: unknown encoding '{}'; `iconv -l` lists the names", excerpt(encoding));
    }
    converter_ = converter;
    return {};
  }

  Result<std::string_view> next() override {
    if (!converter_) {
      text_ = std::exchange(pending_, {});
      return !text_.empty() || ended_ ? Result<std::string_view>(text_) : bytes_->next();
    }
    while (true) {
      const bool malformed = convert();
      if (!text_.empty() || (ended_ && pending_.empty())) return std::string_view(text_);
      if (malformed || ended_)
        return make_error(ErrorCode::kCorruptRecord, "the text is not valid {}", encoding_);
      STROM_TRY(read_more());
    }
  }
  bool ready() const override { return ended_ || bytes_->ready(); }
  std::optional<double> progress() const override { return bytes_->progress(); }

 private:
  Status read_more() {
    const std::string_view chunk = STROM_TRY(bytes_->next());
    ended_ = chunk.empty();
    pending_ += chunk;
    return {};
  }

  // Converts up to an incomplete or malformed character; returns whether it was malformed.
  bool convert() {
    text_.resize(pending_.size() * 4);
    char* in = pending_.data();
    char* out = text_.data();
    size_t in_left = pending_.size();
    size_t out_left = text_.size();
    const bool malformed = iconv(*converter_, &in, &in_left, &out, &out_left) == SIZE_MAX && errno == EILSEQ;
    pending_.erase(0, pending_.size() - in_left);
    text_.resize(text_.size() - out_left);
    return malformed;
  }

  std::unique_ptr<ByteStream> bytes_;
  std::string encoding_;
  std::optional<iconv_t> converter_;
  std::string pending_;
  std::string text_;
  bool ended_ = false;
};

}  // namespace

Result<std::unique_ptr<ByteStream>> open_bytes(const std::string& path) {
  const int fd =
      path == "-" ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat status{};
  if (fd < 0 || fstat(fd, &status) != 0) {
    return make_error(ErrorCode::kInvalidConfig, "failed to read {}: {}", path,
                      std::generic_category().message(errno));
  }
  std::unique_ptr<ByteStream> bytes =
      std::make_unique<FileBytes>(fd, S_ISREG(status.st_mode) ? status.st_size : 0);
  if (S_ISDIR(status.st_mode))
    return make_error(ErrorCode::kInvalidConfig, "failed to read {}: it is a directory", path);
  return bytes;
}

std::unique_ptr<ByteStream> bytes_of(std::string text, size_t chunk_bytes) {
  return std::make_unique<StringBytes>(std::move(text), chunk_bytes);
}

Result<std::unique_ptr<ByteStream>> decode_text(std::unique_ptr<ByteStream> bytes,
                                                const std::string& encoding) {
  auto text = std::make_unique<DecodedText>(std::move(bytes));
  STROM_TRY(text->start(encoding));
  return std::unique_ptr<ByteStream>(std::move(text));
}

void catch_interrupts() {
  struct sigaction action{};
  // Process 1 keeps the handler, because the default action would not end it.
  action.sa_handler = [](int number) {
    if (interrupt_seen.exchange(true) && getpid() == 1) _exit(128 + number);
  };
  action.sa_flags = static_cast<int>(getpid() == 1 ? SA_RESTART : SA_RESETHAND | SA_RESTART);
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
}

bool interrupted() { return interrupt_seen; }

}  // namespace strom::text
