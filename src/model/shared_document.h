// SharedDocument: an optional, immutable part of a larger document. Copies share it, and a header that only
// holds one needs no definition of its type. Values only; any thread.
#pragma once

#include <memory>
#include <utility>

namespace strom::model {

template <class T>
class SharedDocument {
 public:
  void set(T value) {
    value_ = std::make_shared<const T>(std::move(value));
    equal_ = [](const T& a, const T& b) { return a == b; };
  }
  explicit operator bool() const { return value_ != nullptr; }
  // An absent document reads as a default one. The reference is valid until this object changes.
  const T& operator*() const {
    static const T absent{};
    return value_ != nullptr ? *value_ : absent;
  }
  const T* operator->() const { return &**this; }

  friend bool operator==(const SharedDocument& a, const SharedDocument& b) {
    return a.value_ == b.value_ || (a && b && a.equal_(*a.value_, *b.value_));
  }

 private:
  std::shared_ptr<const T> value_;
  bool (*equal_)(const T&, const T&) = nullptr;
};

}  // namespace strom::model
