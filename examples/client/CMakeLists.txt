cmake_minimum_required(VERSION 3.25)
project(readings LANGUAGES C CXX)

find_package(strom REQUIRED)

add_executable(readings readings.cc)
target_link_libraries(readings PRIVATE strom::client)
