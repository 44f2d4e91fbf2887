// Requests that arrive during a check share the next one, and never get the result of the running one.
#include "coordinator/shared_permits.h"

#include <gtest/gtest.h>

#include "async/scope.h"
#include "async/sim.h"

namespace strom::coordinator {
namespace {

async::Task<Result<fs::ReleasePermit>> permit_only_once(async::EventLoop& loop, int number) {
  co_await async::sleep_until(
      loop, async::Deadline::after(loop, std::chrono::milliseconds(30)));  // in simulated time
  if (number == 1) co_return fs::ReleasePermit::from_coordinator();
  co_return make_error(ErrorCode::kStorage, "superseded");
}

async::Task<void> record_permit(SharedPermits& permits, std::vector<bool>& granted) {
  const auto permit = co_await permits.request();
  granted.push_back(permit.ok());
}

TEST(SharedPermits, LaterRequestsShareALaterCheck) {
  async::SimWorld world(1);
  const auto runtime = world.add_machine("coordinator").boot();
  async::EventLoop& loop = runtime->loop(0);
  int checks = 0;
  SharedPermits permits(loop, [&] { return permit_only_once(loop, ++checks); });
  std::vector<bool> granted;
  async::TaskScope scope(loop);
  loop.post([&] {
    for (int i = 0; i < 4; ++i) scope.spawn(record_permit(permits, granted));
  });
  world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(granted, (std::vector<bool>{true, false, false, false}));
  EXPECT_EQ(checks, 2);
}

}  // namespace
}  // namespace strom::coordinator
