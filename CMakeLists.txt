cmake_minimum_required(VERSION 3.25)

# -O2 rather than CMake's -O3: the code is bound by disk and network, and builds count. -Og takes half as long as
# -O1 to build with sanitizers, and -g1 gives their reports files and lines.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG" CACHE STRING "Flags of release builds")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-Og -g1" CACHE STRING "Flags of sanitizer builds")
set(CMAKE_CXX_EXTENSIONS OFF)
project(paxledger VERSION 0.7.0 LANGUAGES CXX
        DESCRIPTION "Replicated, tamper-evident key-value database")

if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Debug, Release or RelWithDebInfo" FORCE)
endif()

# Files of a module are compiled together, which takes a third of the time. Preset `debug` turns it off:
# there one file is changed at a time.
option(CMAKE_UNITY_BUILD "Compile the files of a module together" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
set(PAXLEDGER_SANITIZE "" CACHE STRING "Sanitizers, as in -fsanitize=: address,undefined or thread")
set(PAXLEDGER_BIN_DIR ${PROJECT_BINARY_DIR}/bin CACHE PATH "Where paxledgerd and paxledger are put")
set(PAXLEDGER_PREBUILT "" CACHE PATH "A build of the same sources to take libraries and programs of")
set(PAXLEDGER_PREBUILT_PLANTED "" CACHE PATH "The same for the simulator with planted bugs")
if(DEFINED SKBUILD)
  set(PAXLEDGER_TESTS_DEFAULT OFF)
else()
  set(PAXLEDGER_TESTS_DEFAULT ${PROJECT_IS_TOP_LEVEL})
endif()
option(PAXLEDGER_TESTS "Build the tests" ${PAXLEDGER_TESTS_DEFAULT})
option(PAXLEDGER_CPP_LIBRARY "Build libpaxledger.so, the client for C++ programs" ON)
option(PAXLEDGER_PYTHON "Build the Python module" OFF)
option(PAXLEDGER_PLANTED "Offer simulators that have bugs on purpose" OFF)
# The Python module is a shared library that contains the static ones. Always on, so that building the
# module later compiles nothing twice.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

if(NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The compiler is faster if its memory has huge pages.
  set(CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
  find_program(CCACHE ccache)
  if(CCACHE)
    # With the first setting, all clones and worktrees share what was compiled. Without the second, ccache stores nothing
    # that was compiled with a precompiled header.
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}
         CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
  endif()
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(Dependencies)
include(Jobs)
include(Optimisation)
include(PaxledgerModule)

add_subdirectory(cpp)
if(PAXLEDGER_PYTHON)
  add_subdirectory(bindings)
endif()
if(PAXLEDGER_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(PAXLEDGER_PLANTED)
  add_subdirectory(tests/planted)
endif()
if(EXISTS ${PROJECT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench)
endif()
if(NOT PAXLEDGER_PREBUILT AND EXISTS ${PROJECT_SOURCE_DIR}/deploy/CMakeLists.txt)
  add_subdirectory(deploy)
endif()
