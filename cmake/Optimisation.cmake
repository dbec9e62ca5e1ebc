# How much a target is optimised, and the precompiled standard library that goes with that level
# (docs/decisions/0073).
#
#   full    the flags of the build type: for the node, the client and the etcd front
#   quick   -Og in a release build: for code that mostly waits, such as the command line
#
# Each level has a precompiled header of its own, because GCC crashes on one of another level.
set(standard_headers
    <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <deque> <filesystem> <functional> <future>
    <map> <memory> <mutex> <optional> <ranges> <set> <span> <string> <thread> <unordered_map> <variant> <vector>)

function(paxledger_add_level_flags target level)
  if(level STREQUAL quick)
    # At this level GCC sees uninitialized values where there are none.
    target_compile_options(${target} PRIVATE -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
    # Inlining a small function takes less time than generating it.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=early-inlining-insns=14>)
  endif()
endfunction()

# paxledger_optimise(TARGET [QUICK condition])
function(paxledger_optimise target)
  cmake_parse_arguments(ARG "" "QUICK" "" ${ARGN})
  set(level full)
  if(ARG_QUICK AND CMAKE_BUILD_TYPE STREQUAL Release)
    set(level quick)
  endif()
  paxledger_add_level_flags(${target} ${level})
  # Preset `debug` compiles each file alone, which shows a missing #include.
  if(PAXLEDGER_PREBUILT OR NOT CMAKE_UNITY_BUILD)
    return()
  endif()

  set(headers standard_headers_${level})
  if(NOT TARGET ${headers})
    add_library(${headers} OBJECT EXCLUDE_FROM_ALL ${stand_in})
    target_link_libraries(${headers} PRIVATE paxledger_options)
    target_precompile_headers(${headers} PRIVATE ${standard_headers})
    paxledger_add_level_flags(${headers} ${level})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${headers})
  # CMake gives programs -fPIE, for which the header was not compiled.
  target_compile_options(${target} PRIVATE -fPIC)
endfunction()
