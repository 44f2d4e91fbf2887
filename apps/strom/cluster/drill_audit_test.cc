#include "strom/cluster/drill_audit.h"

#include <gtest/gtest.h>

namespace strom::app {
namespace {

DrillAudit audit_of(std::initializer_list<int64_t> ids) {
  DrillAudit audit(3);
  for (const int64_t id : ids) audit.add(id, drill_payload(id));
  return audit;
}

// Each kind of difference fails the drill, and is counted as what it is.
TEST(DrillAudit, FindsEveryDifference) {
  EXPECT_TRUE(audit_of({0, 1, 2}).passed());
  EXPECT_EQ(audit_of({0, 1}).lost(), 1);
  EXPECT_EQ(audit_of({0, 1, 1, 2}).duplicated(), 1);
  EXPECT_EQ(audit_of({0, 2, 1}).reordered(), 1);
  EXPECT_EQ(audit_of({-1, 0, 1, 2, 3}).corrupt(), 2);
  for (const DrillAudit& audit :
       {audit_of({0, 1}), audit_of({0, 1, 1, 2}), audit_of({0, 2, 1}), audit_of({0, 1, 2, 3})})
    EXPECT_FALSE(audit.passed());
  DrillAudit changed(1);
  changed.add(0, drill_payload(1));
  EXPECT_EQ(changed.corrupt(), 1);
}

}  // namespace
}  // namespace strom::app
