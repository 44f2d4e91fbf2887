// GoogleTest, for all test code.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>
