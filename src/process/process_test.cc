// Real child processes: their streams, signal state, limits and lifetime. The children are shell scripts.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <random>
#include <set>
#include <thread>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "process/capture.h"
#include "process/child.h"
#include "process/executable.h"
#include "process/run.h"

namespace strom::process {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Blocks until it is killed.
constexpr const char* kHang = "exec tail -f /dev/null";

std::vector<std::string> shell(const std::string& script) { return {"sh", "-c", script}; }

std::set<std::string> open_descriptors() {
  std::set<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
    names.insert(entry.path().filename());
  return names;
}

std::string output_of(ChildOptions options) {
  options.output = Stream::kMemoryFile;
  const auto child = Child::start(std::move(options)).value();
  EXPECT_TRUE(child->wait().success());
  return read_memory_file(child->output(), 0, SIZE_MAX);
}

// Every test ends with the descriptors that it began with, and without a child or a zombie.
class Process : public ::testing::Test {
 protected:
  void SetUp() override {
    std::signal(SIGPIPE, SIG_IGN);
    ASSERT_TRUE(captured("true").ok());  // The loop opens its own descriptors at first use.
    descriptors_ = open_descriptors();
  }
  void TearDown() override {
    EXPECT_EQ(open_descriptors(), descriptors_);
    EXPECT_EQ(::waitpid(-1, nullptr, WNOHANG), -1);
  }

  async::EventLoop& loop() { return runtime_.loop(0); }
  Result<Captured> captured(const std::string& script, const std::string& input = "",
                            async::Duration timeout = 60s) {
    return async::run_blocking(loop(), [&] {
      return capture(loop(),
                     {shell(script), input, {size_t{1} << 20, async::Deadline::after(loop(), timeout)}});
    });
  }

 private:
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 1}};
  std::set<std::string> descriptors_;
};

TEST_F(Process, ChildReportsItsStatusOrSignal) {
  EXPECT_EQ(Child::start({.command = shell("exit 3")}).value()->wait().to_string(), "status 3");
  EXPECT_EQ(Child::start({.command = shell("kill -TERM $$")}).value()->wait().to_string(), "signal 15");
}

TEST_F(Process, StatusSurvivesAnIgnoredSigchld) {
  std::signal(SIGCHLD, SIG_IGN);
  EXPECT_EQ(Child::start({.command = shell("exit 3")}).value()->wait().to_string(), "status 3");
}

TEST_F(Process, MissingProgramOrLogDirectoryIsAnError) {
  const auto missing = Child::start({.command = {"/no/such/program"}, .input = Stream::kPipe});
  EXPECT_THAT(missing.error().message, HasSubstr("No such file"));
  EXPECT_FALSE(Child::start({.command = {"true"}, .output = Stream::kLogFile, .log_file = "/no/log"}).ok());
  EXPECT_EQ(run_child({.command = {"/no/such/program"}}).code(), ErrorCode::kLakeStorageNotConfigured);
}

TEST_F(Process, ChildInheritsNoDescriptors) {
  const Descriptor inheritable(::fcntl(STDERR_FILENO, F_DUPFD, 50));
  // The fourth is the directory that ls reads.
  EXPECT_EQ(output_of({.command = {"ls", "/proc/self/fd"}}), "0\n1\n2\n3\n");
}

TEST_F(Process, ChildInheritsNoBlockedOrIgnoredSignal) {
  sigset_t blocked;
  sigset_t before;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &blocked, &before);
  EXPECT_EQ(Child::start({.command = shell("kill -TERM $$")}).value()->wait().number, SIGTERM);
  EXPECT_EQ(Child::start({.command = shell("kill -PIPE $$")}).value()->wait().number, SIGPIPE);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

TEST_F(Process, StreamsWorkWhileTheParentsInputIsClosed) {
  const Descriptor saved(::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 50));
  ::close(STDIN_FILENO);
  EXPECT_EQ(output_of({.command = {"cat"}, .input = Stream::kMemoryFile, .input_text = "row"}), "row");
  ::dup2(saved.get(), STDIN_FILENO);
}

TEST_F(Process, GroupDecidesProcessGroupAndSession) {
  const auto in_parents = Child::start({.command = shell(kHang)}).value();
  const auto own = Child::start({.command = shell(kHang), .group = Group::kOwn}).value();
  const auto leader = Child::start({.command = shell(kHang), .group = Group::kNewSession}).value();
  EXPECT_EQ(::getpgid(in_parents->pid()), ::getpgrp());
  EXPECT_EQ(::getpgid(own->pid()), own->pid());
  EXPECT_EQ(::getsid(own->pid()), ::getsid(0));
  EXPECT_EQ(::getsid(leader->pid()), leader->pid());
}

TEST_F(Process, KillEndsTheGrandchildrenOfAGroupLeader) {
  const auto child = Child::start({.command = shell("tail -f /dev/null & echo; wait"),
                                   .output = Stream::kPipe,
                                   .errors = Stream::kPipe,
                                   .group = Group::kOwn})
                         .value();
  pollfd started{child->output().get(), POLLIN, 0};
  ASSERT_EQ(::poll(&started, 1, 60'000), 1);
  child->kill();
  pollfd all_gone{child->errors().get(), POLLIN, 0};
  ASSERT_EQ(::poll(&all_gone, 1, 60'000), 1);
  EXPECT_NE(all_gone.revents & POLLHUP, 0);
}

TEST_F(Process, LowPriorityAppliesToTheChildOnly) {
  const int own = ::getpriority(PRIO_PROCESS, 0);
  const auto child = Child::start({.command = shell(kHang), .low_priority = true, .oom_score = 1000}).value();
  EXPECT_EQ(::getpriority(PRIO_PROCESS, static_cast<id_t>(child->pid())), std::max(own, 10));
  EXPECT_EQ(::getpriority(PRIO_PROCESS, 0), own);
  int score = 0;
  std::ifstream(fmt::format("/proc/{}/oom_score_adj", child->pid())) >> score;
  EXPECT_EQ(score, 1000);
}

TEST_F(Process, ReleasedChildOutlivesItsObjectAndAppendsToTheLog) {
  const std::string log = ::testing::TempDir() + fmt::format("strom-process-{}.log", ::getpid());
  std::ofstream(log) << "old ";
  auto child = Child::start({.command = shell("cat; printf out; printf err >&2"),
                             .input = Stream::kPipe,
                             .output = Stream::kLogFile,
                             .errors = Stream::kLogFile,
                             .log_file = log})
                   .value();
  const pid_t pid = child->pid();
  child->release();
  child.reset();
  int status = -1;
  ASSERT_EQ(::waitpid(pid, &status, 0), pid);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(output_of({.command = {"cat", log}}), "old outerr");
  std::filesystem::remove(log);
}

TEST_F(Process, RunExchangesInputsOfAnySize) {
  std::mt19937 random(1);
  for (int round = 0; round < 12; ++round) {
    std::string input(random() % (size_t{2} << (random() % 19)), '\0');
    std::ranges::generate(input, [&] { return static_cast<char>(random()); });
    EXPECT_TRUE(run_child({.command = {"cat"}, .input = input})->output == input) << input.size();
    EXPECT_TRUE(captured("cat", input)->output == input) << input.size();
  }
}

TEST_F(Process, RunReportsErrorLinesAndLimitsTheOutput) {
  std::vector<std::string> lines;
  const auto outcome = run_child({.command = shell("head -c 5000000 /dev/zero; printf 'a\\nb' >&2; exit 2"),
                                  .on_error_line = [&](std::string_view line) { lines.emplace_back(line); },
                                  .max_output = 1000});
  EXPECT_THAT(lines, ElementsAre("a", "b"));
  EXPECT_EQ(outcome->exit, "status 2");
  EXPECT_LT(outcome->output.size(), size_t{1000 + 65536});
}

TEST_F(Process, RunKillsAfterTheTimeoutAndClosesTheInputOnStop) {
  const auto late = run_child({.command = shell(kHang), .timeout = 10ms});
  EXPECT_TRUE(late->timed_out);
  EXPECT_EQ(late->exit, "signal 9");
  const Descriptor stop(::eventfd(1, EFD_CLOEXEC));
  EXPECT_EQ(run_child({.command = {"cat"}, .keep_input_open = true, .stop_fd = stop.get()})->exit,
            "status 0");
}

TEST_F(Process, ResidentChildAnswersUntilItFails) {
  const auto start = [](const std::string& script) {
    return ResidentChild::start({.command = shell(script), .max_output = 1000}).value();
  };
  const auto echo = start("cat");
  EXPECT_EQ(*echo->ask("one\n", 60s), "one\n");
  EXPECT_EQ(*echo->ask("two\n", 60s), "two\n");
  EXPECT_EQ(start(kHang)->ask("x\n", 10ms).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(start("cat /dev/zero")->ask("x\n", 60s).code(), ErrorCode::kRecordTooLarge);
  EXPECT_EQ(start("exit 1")->ask("x\n", 60s).code(), ErrorCode::kNetwork);
  EXPECT_EQ(start("tail -f /dev/null & exit 1")->ask("x\n", 60s).code(), ErrorCode::kNetwork);
}

TEST_F(Process, CaptureReturnsStatusAndBothStreams) {
  const auto result = captured("printf out; head -c 9000 /dev/zero >&2; exit 4");
  EXPECT_EQ(result->exit.to_string(), "status 4");
  EXPECT_EQ(result->output, "out");
  EXPECT_EQ(result->errors.size(), size_t{4096});
}

TEST_F(Process, CaptureKillsAtTheDeadlineOrTheOutputLimit) {
  EXPECT_EQ(captured(kHang, "", 10ms).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(captured(fmt::format("head -c 2000000 /dev/zero; {}", kHang)).code(), ErrorCode::kRecordTooLarge);
  async::StopSource stop;
  stop.request_stop();
  const auto stopped = async::run_blocking(
      loop(), [&] { return capture(loop(), {shell(kHang), "", {1, async::Deadline::until_stopped(stop)}}); });
  EXPECT_EQ(stopped.code(), ErrorCode::kRequestTimeOut);
}

TEST_F(Process, ConfiguredStromLakeTakesPrecedence) { EXPECT_EQ(*find_strom_lake("/opt/lake"), "/opt/lake"); }

}  // namespace
}  // namespace strom::process
