// Writes the messages of `pgoutput`, for tests and for the seeds of fuzzing.
#pragma once

#include "ingest/postgres/pgoutput.h"

namespace strom::ingest::postgres::messages {

inline constexpr uint32_t kTable = 16400;

template <class T>
std::string number(T value) {
  Buffer bytes(sizeof(T));
  store_be(bytes.data(), value);
  return strom::to_string(bytes);
}

inline std::string begin(LogPosition commit) {
  return "B" + number(commit) + number<int64_t>(0) + number<uint32_t>(7);
}

inline std::string commit(LogPosition start, LogPosition end) {
  return std::string("C") + '\0' + number(start) + number(end) + number<int64_t>(0);
}

// Describes kTable, whose key is its first column.
inline std::string relation(const std::vector<TypeId>& types) {
  std::string message =
      "R" + number(kTable) + "public" + '\0' + "t" + '\0' + "d" + number(static_cast<uint16_t>(types.size()));
  for (size_t i = 0; i < types.size(); ++i)
    message += fmt::format("{}c{}{}{}{}", i == 0 ? '\1' : '\0', i, '\0', number(types[i].oid),
                           number(types[i].modifier));
  return message;
}

// `part` is N, K or O. The cells "n" and "u" stand for null and for an unchanged value.
inline std::string row(char part, const std::vector<std::string>& cells) {
  std::string bytes = part + number(static_cast<uint16_t>(cells.size()));
  for (const std::string& cell : cells)
    bytes += cell == "n" || cell == "u"
                 ? cell
                 : fmt::format("t{}{}", number(static_cast<uint32_t>(cell.size())), cell);
  return bytes;
}

// `kind` is I, U or D.
inline std::string change(char kind, const std::string& rows) { return kind + number(kTable) + rows; }

inline std::string truncate() { return "T" + number<uint32_t>(1) + '\0' + number(kTable); }

}  // namespace strom::ingest::postgres::messages
