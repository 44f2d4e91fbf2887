#include "strom/metadata/first_start.h"

#include <charconv>

#include <fmt/ranges.h>

#include "async/join.h"
#include "async/scope.h"
#include "base/crc32c.h"
#include "base/logging.h"
#include "metastore/etcd/admin.h"

namespace strom::app {

using async::Task;

namespace {

constexpr async::Duration kGreetingTimeout = std::chrono::seconds(1);
constexpr async::Duration kGreetingInterval = std::chrono::milliseconds(200);
// A member that knows all to be empty keeps saying so for these rounds, so that the others learn it too.
constexpr int kAgreedRounds = 4;

// What a waiting member sends to each connection on its peer port. A running etcd sends nothing.
// Each member adopts the smallest greeting that it hears, so all end with the same token.
struct Greeting {
  enum class State : uint8_t { kAllEmpty, kEmpty, kSilent };
  State state = State::kSilent;
  uint64_t token = 0;
  friend auto operator<=>(const Greeting&, const Greeting&) = default;
};

class FirstStart {
 public:
  FirstStart(async::Runtime& runtime, const Options& options, std::vector<ListedMember> others,
             MemberLaunch launch)
      : runtime_(runtime),
        options_(options),
        others_(std::move(others)),
        launch_(std::move(launch)),
        scope_(runtime.loop(0)) {}

  Task<Result<MemberLaunch>> run(bool bootstrap) {
    const auto listener = STROM_CO_TRY(
        runtime_.network().listen(scope_.loop(), {launch_.bind_address, launch_.member.peer.port}));
    scope_.spawn(greet(*listener));
    const Status decided = co_await decide(bootstrap);
    listener->close();
    co_await scope_.stop();
    STROM_CO_TRY(decided);
    co_return launch_;
  }

 private:
  // The checksum keeps members with different lists from agreeing.
  std::string text_of(const std::string& name, Greeting greeting) const {
    return fmt::format("{} strom-metadata {:08x} {} {}\n", greeting.token,
                       crc32c(as_bytes(launch_.initial_cluster)), name,
                       greeting.state == Greeting::State::kEmpty ? "empty" : "all-empty");
  }

  Task<void> greet(async::Listener& listener) {
    while (true) {
      const auto connection = co_await listener.accept(scope_.loop());
      if (!connection.ok()) co_return;
      std::vector<Slice> line{Slice::own(text_of(launch_.member.name, own_))};
      // A member that misses the line asks again.
      (void)co_await (*connection)->write(std::move(line), scope_.deadline_after(kGreetingTimeout));
      (*connection)->close();
    }
  }

  Task<Greeting> greeting_of(ListedMember member) {
    const async::Deadline deadline = scope_.deadline_after(kGreetingTimeout);
    const auto connection = co_await runtime_.network().connect(scope_.loop(), member.peer, deadline);
    if (!connection.ok()) co_return Greeting();
    Buffer line(512);
    const auto size = co_await (*connection)->read(line, deadline);
    (*connection)->close();
    line.resize(size.ok() ? *size : 0);
    const std::string_view text = as_text(line);
    uint64_t token = 0;
    std::from_chars(text.data(), text.data() + text.size(), token);
    for (const auto state : {Greeting::State::kEmpty, Greeting::State::kAllEmpty}) {
      if (text == text_of(member.name, {state, token})) co_return Greeting{state, token};
    }
    co_return Greeting();
  }

  Task<std::vector<Greeting>> greetings() {
    return async::for_each(scope_.loop(), others_, others_.size(),
                           [this](ListedMember member) { return greeting_of(std::move(member)); });
  }

  Task<Status> decide(bool bootstrap) {
    metastore::EtcdConfig config = metastore::EtcdConfig::from(options_);
    config.endpoints.clear();
    for (const ListedMember& member : others_)
      config.endpoints += (config.endpoints.empty() ? "" : ",") + member.client.to_string();
    const auto admin = STROM_CO_TRY(co_await metastore::EtcdAdmin::open(runtime_, scope_.loop(), config));
    while (true) {
      const auto store = co_await admin->status();
      if (store.code() == ErrorCode::kAuthenticate) co_return store.error();
      if (store.ok()) {
        if (STROM_CO_TRY(try_to_join(*store))) co_return Status();
      } else if (co_await all_are_empty(bootstrap)) {
        break;
      }
      co_await async::sleep_for(scope_.loop(), kGreetingInterval);
    }
    own_.state = Greeting::State::kAllEmpty;
    for (int agreed = 0; agreed < kAgreedRounds; ++agreed) {
      co_await async::sleep_for(scope_.loop(), kGreetingInterval);
      const std::vector<Greeting> heard = co_await greetings();
      for (const Greeting& other : heard) {
        if (other.state != Greeting::State::kSilent && other != own_) agreed = 0;
        own_ = std::min(own_, other);
      }
    }
    launch_.token = own_.token;
    launch_.is_new_store = true;
    co_return Status();
  }

  Task<bool> all_are_empty(bool bootstrap) {
    const std::vector<Greeting> heard = co_await greetings();
    std::vector<std::string> silent;
    for (size_t i = 0; i < heard.size(); ++i) {
      own_ = std::min(own_, heard[i]);
      if (heard[i].state == Greeting::State::kSilent) silent.push_back(others_[i].name);
    }
    const size_t tolerated = bootstrap ? others_.size() / 2 : 0;
    if (silent.size() <= tolerated || own_.state == Greeting::State::kAllEmpty) co_return true;
    report(
        fmt::format("waiting for the other members; a new store needs all of them to start empty, with the "
                    "same strom.etcd.members missing={}",
                    fmt::join(silent, ",")));
    co_return false;
  }

  // Returns false if the store does not expect this member yet.
  Result<bool> try_to_join(const metastore::StoreStatus& store) {
    const std::string& name = launch_.member.name;
    std::vector<std::string> entries;
    bool is_expected = false;
    for (const metastore::StoreMember& member : store.members) {
      const bool is_own = member.peer_url == member_url(options_, launch_.member.peer);
      if ((is_own || member.name == name) && !member.client_url.empty()) {
        return make_error(ErrorCode::kInvalidConfig,
                          "member {0} has run before, but {1} has no data. Check strom.etcd.data.dir and its "
                          "mount. If the data is lost, run `strom metadata member remove {0}`, start this "
                          "member again, and run `strom metadata member add {2}`",
                          member.name, launch_.data_dir.string(), name);
      }
      is_expected |= is_own;
      // etcd matches the others by their URLs, and one that has not started has no name.
      entries.push_back(
          fmt::format("{}={}", is_own ? name : fmt::format("{:x}", member.id), member.peer_url));
    }
    if (is_expected) {
      launch_.initial_cluster = fmt::format("{}", fmt::join(entries, ","));
    } else {
      report("waiting for `strom metadata member add` member=" + name);
    }
    return is_expected;
  }

  void report(const std::string& line) {
    if (std::exchange(reported_, line) != line) log_warn("metadata", "{}", line);
  }

  async::Runtime& runtime_;
  const Options& options_;
  const std::vector<ListedMember> others_;
  MemberLaunch launch_;
  Greeting own_{Greeting::State::kEmpty, launch_.token};
  std::string reported_;
  async::TaskScope scope_;
};

}  // namespace

Task<Result<MemberLaunch>> plan_first_start(async::Runtime& runtime, const Options& options,
                                            std::vector<ListedMember> members, MemberLaunch launch,
                                            bool bootstrap) {
  std::erase_if(members, [&launch](const ListedMember& member) { return member.name == launch.member.name; });
  launch.token = runtime.random();
  if (!members.empty()) {
    FirstStart start(runtime, options, std::move(members), std::move(launch));
    co_return co_await start.run(bootstrap);
  }
  if (!bootstrap) {
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "{} has no data, and strom.etcd.members lists no other member. Check strom.etcd.data.dir and its "
        "mount, or start once with --bootstrap to create an empty store",
        launch.data_dir.string());
  }
  launch.is_new_store = true;
  co_return launch;
}

}  // namespace strom::app
