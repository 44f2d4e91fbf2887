// Codec reads or writes the fields of a Kafka message in one version. A message lists its fields once, for
// both directions:
//     void fields(Codec& c) {
//       c(group, generation);
//       if (c.since(3)) c(instance);
//       if (c.since(5)) c.tagged(0, reason);
//     }
// A member that is absent from a version keeps its default. Tagged fields that it does not list are skipped.
// Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "kafka/error.h"

namespace strom::kafka {

// The limits of a message that is read. Together they bound the memory that it takes beyond its own size.
inline constexpr size_t kMaxStringBytes = INT16_MAX;
inline constexpr size_t kMaxArrayElements = 100'000;  // of all its arrays together

using Uuid = std::array<uint8_t, 16>;

// Record batches. A null field is read as an empty one.
struct Records {
  Slice bytes = {};
  // Only for writing: this many further bytes are sent from elsewhere, at a position in Codec::gaps().
  size_t external = 0;
};

class Codec {
 public:
  // Reads `input`. Fields of type Slice and Records share its memory.
  Codec(Slice input, int16_t version, bool flexible)
      : input_(std::move(input)), version_(version), flexible_(flexible), reads_(true) {}
  // Writes after `prefix`.
  Codec(Buffer prefix, int16_t version, bool flexible)
      : output_(std::move(prefix)), version_(version), flexible_(flexible), reads_(false) {}

  int16_t version() const { return version_; }
  bool since(int16_t first) const { return version_ >= first; }
  bool until(int16_t last) const { return version_ <= last; }

  // The field types are bool, int8_t to int64_t, uint16_t, double, Code, Uuid, std::string, Slice (bytes),
  // Records, structs with fields(), and std::vector. A nullable string, byte string, array or struct is a
  // std::optional.
  template <class... Field>
  void operator()(Field&... fields) {
    (field(fields), ...);
  }
  // A tagged field of any such type, which is sent only if it has a value. A struct lists these after its
  // other fields, by ascending tag. Versions that are not flexible have none.
  template <class T>
  void tagged(uint32_t tag, std::optional<T>& value) {
    if (!flexible_ || (!reads_ && !value)) return;
    const Length mark = reads_ ? find_tag(tag) : begin_tag(tag);
    if (!mark) return;
    field(value ? *value : value.emplace(T{}));
    end_tag(*mark);
  }
  // The end of a struct or header in flexible versions. Structs with fields() need no call.
  void tagged_fields();
  // Request headers switch the encoding after their client ID.
  void set_flexible(bool flexible) { flexible_ = flexible; }

  // Fails with INVALID_REQUEST if anything read so far was malformed. Later fields are then left empty.
  Status status() const;
  // The input that has not been read.
  Slice rest() const { return input_.sub(position_, input_.size() - position_); }

  // What was written. A string longer than kMaxStringBytes is cut.
  Buffer& output() { return output_; }
  // The positions in output() of the Records with external bytes, in order.
  const std::vector<size_t>& gaps() const { return gaps_; }

 private:
  using Length = std::optional<size_t>;  // nothing for null
  // The tagged fields of the current struct.
  struct Tags {
    bool begun = false;
    uint32_t unread = 0;
    size_t count_at = 0;  // in output_
  };

  void field(bool& value);
  void field(int8_t& value);
  void field(int16_t& value);
  void field(int32_t& value);
  void field(int64_t& value);
  void field(uint16_t& value);
  void field(double& value);
  void field(Code& value);
  void field(Uuid& value);
  void field(std::string& value);
  void field(std::optional<std::string>& value);
  void field(Slice& value);
  void field(std::optional<Slice>& value);
  void field(Records& value);
  template <class Struct>
  void field(Struct& value) {
    const Tags outer = std::exchange(tags_, {});
    value.fields(*this);
    tagged_fields();
    tags_ = outer;
  }
  template <class Struct>
  void field(std::optional<Struct>& value) {
    int8_t presence = value ? 1 : -1;
    field(presence);
    if (presence < 0 || failure_ != nullptr) return value.reset();
    field(value ? *value : value.emplace(Struct{}));
  }
  template <class T>
  void field(std::vector<T>& values) {
    elements(values, required(array_length(values.size())));
  }
  template <class T>
  void field(std::optional<std::vector<T>>& values) {
    const Length count = array_length(values ? Length(values->size()) : std::nullopt);
    if (!count) return values.reset();
    elements(values ? *values : values.emplace(), *count);
  }
  template <class T>
  void elements(std::vector<T>& values, size_t count) {
    values.resize(count);
    for (size_t i = 0; i < count && failure_ == nullptr; ++i) field(values[i]);
  }

  // These write `written` and return it, or return the length that they read, which the input can hold.
  Length length(Length written, bool is_string);
  Length array_length(Length written);
  size_t required(Length length);

  // Skips the fields with lower tags. Returns where the value of this one ends, or nothing if it is absent.
  Length find_tag(uint32_t tag);
  // Returns where the value begins.
  Length begin_tag(uint32_t tag);
  // `mark` is the result of either.
  void end_tag(size_t mark);

  template <class T>
  void integer(T& value);
  uint32_t read_varint();
  void write_varint(uint32_t value);
  // Returns the next bytes of the input, or null after marking it as malformed.
  const uint8_t* take(size_t size);
  void text(std::string& value, size_t size);
  void bytes(Slice& value, size_t size);
  void fail(const char* reason);

  Slice input_;
  size_t position_ = 0;
  size_t elements_ = 0;
  const char* failure_ = nullptr;
  Tags tags_;
  Buffer output_;
  std::vector<size_t> gaps_;
  int16_t version_;
  bool flexible_;
  bool reads_;
};

}  // namespace strom::kafka
