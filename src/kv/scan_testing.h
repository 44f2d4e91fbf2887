// NumberedValues: a cursor over values of given sizes, whose keys and schema ids are their numbers, from 1.
// Tests only.
#pragma once

#include <string>
#include <vector>

#include "base/endian.h"
#include "format/kv_batch.h"
#include "kv/store.h"

namespace strom::kv {

class NumberedValues : public StoreCursor {
 public:
  // Size 0: reading it fails. `freed` is set when the cursor goes away.
  explicit NumberedValues(std::vector<size_t> sizes, bool* freed = nullptr)
      : sizes_(std::move(sizes)), freed_(freed) {}
  ~NumberedValues() override {
    if (freed_ != nullptr) *freed_ = true;
  }
  // Not paused.
  bool holds_files() const { return holds_files_; }

  const StateMark& mark() const override { return mark_; }
  Result<bool> next() override {
    holds_files_ = true;
    if (read_ == sizes_.size()) return false;
    const size_t size = sizes_[read_];
    if (size == 0) return make_error(ErrorCode::kKvStorage, "broken");
    const auto number = static_cast<int16_t>(++read_);
    store_le(key_, number);
    value_ = format::KvValue{model::SchemaId(number), Buffer(size)}.encode();
    return true;
  }
  void seek(ByteView key) override { read_ = static_cast<size_t>(load_le<int16_t>(key.data())) - 1; }
  Result<bool> move_before(ByteView /*key*/) override { return false; }
  void pause() override {
    holds_files_ = false;
    value_.clear();
  }
  ByteView key() const override { return key_; }
  ByteView value() const override { return value_; }

  // The numbers in a page of such values: "1 2 3 ".
  static std::string numbers(std::span<const Slice> parts) {
    Buffer page;
    for (const Slice& part : parts) append(page, part.view());
    std::string text;
    for (const auto& value : format::parse_value_batch(page).value())
      text += fmt::format("{} ", value.schema);
    return text;
  }

 private:
  const std::vector<size_t> sizes_;
  bool* const freed_;
  StateMark mark_{.applied = model::Offset(77)};
  size_t read_ = 0;
  uint8_t key_[2] = {};
  Buffer value_;
  bool holds_files_ = false;
};

}  // namespace strom::kv
