// Support for transcript tests of plan(): commands as text become events, plans and states become text. Any
// thread. Tests only.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/plan.h"

namespace strom::coordinator::testing {

// "create-table d.t buckets=4 rf=1 ignore": a name, words, and options with a value.
class Command {
 public:
  static Command parse(std::string_view line);

  const std::string& name() const { return name_; }
  const std::vector<std::pair<std::string, std::string>>& options() const { return options_; }
  // The word at `index`; empty when there are fewer.
  std::string word(size_t index) const { return index < words_.size() ? words_[index] : ""; }
  const std::vector<std::string>& words() const { return words_; }
  bool has(std::string_view word) const;
  std::optional<std::string> option(std::string_view key) const;
  int64_t number(std::string_view key, int64_t otherwise) const;
  // Option "a=x,y" as {"x", "y"}.
  std::vector<std::string> list(std::string_view key) const;

 private:
  std::string name_;
  std::vector<std::string> words_;
  std::vector<std::pair<std::string, std::string>> options_;
};

// The event that a command stands for; nothing when there is no such event. Commands:
//   create-database D [comment=..] [KEY=VALUE].. [ignore]      drop-database D [cascade] [ignore]
//   alter-database D [comment=..] [set.KEY=VALUE].. [reset=KEY,..] [ignore]
//   create-table D.T [columns=NAME:TYPE,..] [key=NAME,..] [partitioned=NAME,..]
//                [bucket-key=NAME,..] [buckets=N] [rf=N] [KEY=VALUE].. [ignore]
//   drop-table D.T [ignore] [keep=MS] [protect=MS] [sealed=BUCKET,.. [epoch=N]]       MS: until that time
//   keep-partition D.T KEY=VALUE as=ID keep=MS       expire-partition D.T KEY=VALUE
//   undo D.T id=ID as=ID keep=MS [set.KEY=VALUE].. [reset=KEY,..] [accept-loss]
//   release TABLE-ID [id=ID] [partition=NAME]        alter-table also takes as=ID keep=MS
//   undrop-table ID [accept-loss]           change-dropped ID expire|early|delete|forget|protect [until=MS]
//   alter-table D.T [set.KEY=VALUE].. [reset=KEY,..] [ignore]
//   add-column D.T NAME:TYPE.. [ignore]        TYPE: int, bigint, string, date, decimal, int-not-null
//   create-partition D.T [KEY=VALUE].. [ignore]              drop-partition D.T [KEY=VALUE].. [ignore]
//   commit-snapshot BUCKET id=N offset=N [epoch=N] [coordinator=N]     BUCKET: TABLE/bN or TABLE/pN/bN
//   commit-manifest BUCKET path=P end=N [previous=P] [epoch=N]
//   end-snapshots BUCKET..        garbage-deleted NAME..
//   save-lease ID expires=MS [BUCKET=SNAPSHOT].. [file=N]              drop-lease ID [expired]
//   register-producer ID expires=MS                                    drop-producer ID [expired]
//   server-joined ID.. [rack=R] [registered=MS] [incarnation=N] [intact-since=N]            server-left ID..
//   rebalance GOAL..                     cancel-rebalance [id=ID]                   continue-rebalance
//   tag ID.. [racks=R,..] [tag=temporary]          untag ID.. [racks=R,..] [tag=temporary]
//   stop-server ID [incarnation=N]
//   replicas-failed ID BUCKET.. [epoch=N] [incarnation=N]                                 retry-replicas
//   elect BUCKET [leader=SERVER] [accept-loss]
//   adjust-isr LEADER BUCKET.. isr=SERVER[@INCARNATION],.. [epoch=N] [bucket-epoch=N] [coordinator=N]
//   replicas-stopped ID TABLE/bN.. (or TABLE/pN/bN..)
//   attach-span ID BUCKET [epoch=N] [start=N] [salvaged-from=N]                        return-buckets ID
std::optional<Event> parse_event(const Command& command);

// A lease as files and a node have it: file N of the table.
std::string lease_file(const std::string& lease, TableId table, int64_t number);

std::string print(const Plan& plan);
std::string print(const State& state);

}  // namespace strom::coordinator::testing
