// The standard library, fmt and JSON. What this header defines or instantiates is compiled once, into
// strom_base.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <charconv>
#include <chrono>
#include <cmath>
#include <compare>
#include <coroutine>
#include <cstring>
#include <deque>
#include <filesystem>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <random>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/check.h"

// Nothing calls these functions. They instantiate the templates that many translation units use.
namespace strom::precompiled {

template <class T>
void use_value(T& value, const T& other) {
  T copy(other);
  T moved(std::move(copy));
  value = other;
  value = std::move(moved);
  value = T();
}

template <class T>
void use_vector(std::vector<T>& values, const std::vector<T>& other) {
  use_value(values, other);
  values = {other.front(), other.back()};
  values.reserve(other.size());
  values.resize(other.size());
  values.push_back(other[0]);
  values.push_back(T());
  values.insert(values.end(), other.begin(), other.end());
  if (values == other) values.erase(values.begin());
}

template <class Set>
void use_set(Set& set, const Set& other, const typename Set::key_type& key) {
  use_value(set, other);
  for (const auto& element : other) set.insert(element);
  set.insert(typename Set::value_type());
  if (other.contains(key) && other.find(key) != set.find(key)) set.erase(key);
}

template <class Json, class... Values>
void use_json_values(Json& json, const Json& other, Values... values) {
  ((json = values, json = std::as_const(values), json = other.template get<Values>()), ...);
}

template <class Json>
void use_json(Json& json, const Json& other, std::string& text) {
  json = {{"key", text}, {"key", other}, {"key", Json::array()}, {"key", Json::object()}};
  json["key"] = other.at("key");
  json[text] = other[0];
  json.push_back(other);
  json.push_back(std::string_view(text));
  json.update(other);
  use_json_values(json, other, text, false, 0.0, int32_t{}, int64_t{}, uint64_t{},
                  std::vector<std::string>());
  for (const auto& item : other.items()) json[item.key()] = item.value();
  for (const Json& element : other) text = element.value("key", "");
  for (Json& element : json) element.erase(text);
  if (other.contains("key") && other.find(text) != other.end() && json == other) text = other.dump();
}

inline void use_libraries(std::string& text, std::vector<std::string>& texts, std::vector<uint8_t>& bytes,
                          std::vector<int32_t>& numbers, std::vector<int64_t>& longs,
                          std::vector<size_t>& sizes, std::set<std::string>& set,
                          std::map<std::string, std::string>& map, std::optional<std::string>& optional,
                          nlohmann::json& json, nlohmann::ordered_json& ordered) {
  use_value(text,
            "a" + text + "b" + 'c' + text + std::to_string(sizes[0]) + std::string(std::string_view(text)));
  use_value(optional, optional);
  use_vector(texts, texts);
  use_vector(bytes, bytes);
  use_vector(numbers, numbers);
  use_vector(longs, longs);
  use_vector(sizes, sizes);
  use_set(set, set, text);
  use_set(map, map, text);
  use_json(json, json, text);
  use_json(ordered, ordered, text);
  std::ranges::sort(texts);
  map[text] = fmt::format("{} {} {} {} {} {} {}", fmt::join(texts, ""), fmt::join(numbers, ""),
                          fmt::join(longs, ""), sizes[0], std::string_view(text), "", 0.0);
}

}  // namespace strom::precompiled
