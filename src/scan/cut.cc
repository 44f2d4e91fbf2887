#include "scan/cut.h"

namespace strom::scan {

namespace {

std::string fact_key(Cut::Fact fact, std::string_view subject) {
  return static_cast<char>(fact) + std::string(subject);
}

}  // namespace

Cut::Cut(Facts inherited, std::optional<int64_t> past_ms, int64_t now_ms)
    : inherited_(std::move(inherited)), is_transaction_(true) {
  if (past_ms) {
    past_ms_ = find(Fact::kTime, "").value_or(*past_ms);
  } else {
    fix(Fact::kTime, "", now_ms);
  }
}

void Cut::forget(const model::TableInfo& table) {
  STROM_CHECK(!is_transaction_, "a transaction must keep what it has seen of {}", table.path);
  const std::string name = table.path.to_string();
  const std::string id = fmt::format("{}", table.table_id);
  const std::scoped_lock lock(mutex_);
  std::erase_if(own_, [&](const auto& fact) {
    const std::string_view key = fact.first;
    const std::string_view owner = key.substr(0, key.find('/')).substr(1);
    return owner == name || owner == id;
  });
}

int64_t Cut::fix(Fact fact, std::string_view subject, int64_t value) {
  std::string key = fact_key(fact, subject);
  if (const auto found = inherited_.find(key); found != inherited_.end()) return found->second;
  const std::scoped_lock lock(mutex_);
  const auto [entry, is_new] = own_.try_emplace(std::move(key), value);
  if (is_new && is_transaction_) additions_.insert(*entry);
  return entry->second;
}

std::optional<int64_t> Cut::find(Fact fact, std::string_view subject) const {
  const std::string key = fact_key(fact, subject);
  const std::scoped_lock lock(mutex_);
  for (const Facts* facts : {&inherited_, &own_}) {
    if (const auto found = facts->find(key); found != facts->end()) return found->second;
  }
  return std::nullopt;
}

bool Cut::is_inherited(Fact fact, std::string_view subject) const {
  return inherited_.contains(fact_key(fact, subject));
}

std::vector<std::string> Cut::subjects(Fact fact, std::string_view prefix) const {
  const std::string first = fact_key(fact, prefix);
  std::vector<std::string> found;
  const std::scoped_lock lock(mutex_);
  for (const Facts* facts : {&inherited_, &own_}) {
    for (auto at = facts->lower_bound(first); at != facts->end() && at->first.starts_with(first); ++at)
      found.push_back(at->first.substr(first.size()));
  }
  return found;
}

Cut::Facts Cut::take_additions() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(additions_, {});
}

Cut::TableUse& Cut::use_of(const model::TablePath& table) {
  const std::scoped_lock lock(mutex_);
  return uses_[table];
}

Error Cut::lose(const model::TablePath& table, std::string_view reason) {
  mark_lost();
  return make_error(ErrorCode::kLogOffsetOutOfRange,
                    "cannot read {0} as it was at the start of the {1}, because {2}; run the {1} again",
                    table, is_transaction_ ? "transaction" : "statement", reason);
}

Status Cut::read_without(const Source& source, const model::TablePath& table, std::string_view reason) {
  if (is_transaction_) return lose(table, reason);
  warn(source, table, fmt::format("the statement may see two states of {}, because {}", table, reason));
  return {};
}

void Cut::warn(const Source& source, const model::TablePath& table, std::string text) {
  std::unique_lock lock(mutex_);
  TableUse& use = uses_[table];
  if (use.warning.empty()) use.warning = std::move(text);
  if (use.warning.empty() || !source.warn || use.has_warned.exchange(true)) return;
  lock.unlock();
  source.warn(use.warning);
}

}  // namespace strom::scan
