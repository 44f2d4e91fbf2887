// How processes stand beside each other in the metadata store: tablet servers with an entry each,
// coordinators in a queue.
#include "server/cluster/membership.h"

#include <list>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metastore/simulated.h"
#include "model/node_paths.h"
#include "server/cluster/election.h"

namespace strom::server {
namespace {

using async::Task;
using metastore::Operation;
using model::Incarnation;
using ::testing::ElementsAre;
using namespace std::chrono_literals;

const std::string kEntry = model::node_paths::tablet_server(model::ServerId(3));

Task<void> keep(Task<Status> task, std::optional<Status>* result) {
  result->emplace(co_await std::move(task));
}

class TogetherTest : public ::testing::Test {
 protected:
  ~TogetherTest() override { world_.run_for(1min); }

  std::unique_ptr<metastore::Metastore> connect() { return service_.connect(loop()); }
  async::EventLoop& loop() { return runtime_->loop(0); }
  // Starts a task; the result is there when it has ended.
  std::optional<Status>& begin(Task<Status> task) {
    std::optional<Status>& result = results_.emplace_back();
    scope_.spawn(keep(std::move(task), &result));
    return result;
  }

  async::SimWorld world_{1};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("machine").boot();
  metastore::SimMetastoreService service_{world_};
  async::TaskScope scope_{loop()};
  std::list<std::optional<Status>> results_;
};

class MembershipTest : public TogetherTest {
 protected:
  // A start of a server whose data directory is intact since `directory`.
  std::unique_ptr<Membership> start(metastore::Metastore& store, int64_t incarnation, int64_t directory,
                                    const std::string& place = "here") {
    const model::TabletServerRegistration registration{
        .life = {Incarnation(incarnation), Incarnation(directory)}};
    return std::make_unique<Membership>(*runtime_, store, model::ServerId(3), registration, place, 10s,
                                        [this] { ++claims_; });
  }
  // All processes advertise the same listeners.
  static Task<Status> enter(Membership& server) {
    STROM_CO_TRY(co_await server.await_vacancy());
    std::vector<model::Endpoint> endpoints{{"FLUSS", "host", 9123}};
    co_return co_await server.enter(std::move(endpoints));
  }
  int claims_ = 0;
  int64_t registered() {
    const auto* entry = service_.tree().find(kEntry);
    if (entry == nullptr) return -1;
    return model::TabletServerRegistration::parse_json(as_text(entry->node.data))->life.incarnation.value;
  }
};

// D-101: a server that was killed is back before its old session has ended: it takes the place of its old
// entry.
TEST_F(MembershipTest, D101TakesThePlaceOfTheProcessBefore) {
  const auto old_session = connect();
  const auto killed = start(*old_session, 100, 50);
  const auto& first = begin(enter(*killed));
  world_.run_for(1s);
  ASSERT_TRUE(first && first->ok());
  const auto session = connect();
  const auto restarted = start(*session, 200, 50);
  const auto& second = begin(enter(*restarted));
  world_.run_for(1s);
  ASSERT_TRUE(second && second->ok());
  EXPECT_EQ(registered(), 200);
  begin(old_session->close());
  world_.run_for(1s);
  EXPECT_EQ(registered(), 200);
  scope_.spawn(killed->stop());
  scope_.spawn(restarted->stop());
  world_.run_for(1s);
}

TEST_F(MembershipTest, ALiveServerRefutesAnEmptyDiskAndAClone) {
  const auto session = connect();
  const auto there = start(*session, 100, 50);
  begin(enter(*there));
  world_.run_for(1s);
  const auto other_session = connect();
  for (const int64_t directory : {150, 50}) {
    const auto duplicate = start(*other_session, 200, directory, "other");
    const auto& answer = begin(enter(*duplicate));
    world_.run_for(1s);
    EXPECT_TRUE(answer && answer->code() == ErrorCode::kInvalidConfig);
    EXPECT_EQ(registered(), 100);
    scope_.spawn(duplicate->stop());
    world_.run_for(1s);
  }
  EXPECT_EQ(claims_, 2);
  // It crashes, and restarts on another host.
  scope_.spawn(there->stop());
  const auto moved = start(*other_session, 300, 50, "other");
  begin(enter(*moved));
  world_.run_for(3s);
  EXPECT_EQ(registered(), 300);
  scope_.spawn(moved->stop());
  world_.run_for(1s);
}

// The entry of a silent server with other data stays as long as its session; whoever wants its id waits, and
// is refused.
TEST_F(MembershipTest, LeavesTheEntryOfAnotherServer) {
  const auto session = connect();
  const auto there = start(*session, 100, 50);
  begin(enter(*there));
  world_.run_for(1s);
  scope_.spawn(there->stop());
  const auto other_session = connect();
  const auto refused = start(*other_session, 200, 150);
  const auto& answer = begin(enter(*refused));
  world_.run_for(9s);
  EXPECT_FALSE(answer);
  world_.run_for(2s);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->code(), ErrorCode::kInvalidConfig);
  EXPECT_EQ(registered(), 100);

  const auto waits = start(*other_session, 200, 150);
  const auto& admitted = begin(enter(*waits));
  world_.run_for(1s);
  begin(session->close());
  world_.run_for(1s);
  ASSERT_TRUE(admitted && admitted->ok());
  EXPECT_EQ(registered(), 200);
  for (Membership* one : {there.get(), refused.get(), waits.get()}) scope_.spawn(one->stop());
  world_.run_for(1s);
}

// The first in the queue leads; when it leaves or dies, the next does, and nobody else. Whoever stands again
// waits behind the others. Coordinators of Fluss stand in the same queue.
TEST_F(TogetherTest, CoordinatorsLeadInTurn) {
  struct Candidate {
    std::unique_ptr<metastore::Metastore> session;
    std::unique_ptr<Election> election;
  };
  std::vector<Candidate> candidates;
  async::StopSource stop;
  std::vector<size_t> waiting;
  auto stand = [&](size_t i) -> std::optional<Status>& {
    return begin(candidates[i].election->win(stop, [&waiting, i] { waiting.push_back(i); }));
  };
  for (const char* id : {"aa", "bb", "cc"}) {
    auto session = connect();
    auto election = std::make_unique<Election>(loop(), *session, id);
    candidates.push_back({std::move(session), std::move(election)});
  }
  const auto java = connect();
  begin([](metastore::Metastore& store) -> Task<Status> {
    STROM_CO_TRY(co_await store.commit(
        {Operation::create_ephemeral("/coordinators/election/_c_0f-latch-0000000041", {})}));
    co_return Status();
  }(*java));
  world_.run_for(1s);
  const auto& first = stand(0);
  world_.run_for(1s);
  const auto& second = stand(1);
  world_.run_for(1s);
  const auto& third = stand(2);
  world_.run_for(1s);
  EXPECT_THAT(waiting, ElementsAre(0, 1, 2));
  begin(java->close());
  world_.run_for(1s);
  EXPECT_TRUE(first && first->ok());
  EXPECT_FALSE(second || third);
  begin(candidates[0].election->leave());
  world_.run_for(1s);
  EXPECT_TRUE(second && second->ok());
  const auto& again = stand(0);
  world_.run_for(1s);
  begin(candidates[1].session->close());
  world_.run_for(1s);
  EXPECT_TRUE(third && third->ok());
  EXPECT_FALSE(again);
  stop.request_stop();
  world_.run_for(1s);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->code(), ErrorCode::kNotCoordinatorLeader);
}

}  // namespace
}  // namespace strom::server
