# What every target of this project is compiled with.
add_library(paxledger_options INTERFACE)
target_compile_features(paxledger_options INTERFACE cxx_std_20)
target_include_directories(paxledger_options INTERFACE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_options(paxledger_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
                                                   -Wnon-virtual-dtor)
option(PAXLEDGER_WERROR "Treat warnings as errors, as CI does" OFF)
if(PAXLEDGER_WERROR)
  target_compile_options(paxledger_options INTERFACE -Werror)
endif()
# A field that a designated initializer leaves out has its default; -Wextra would forbid that.
target_compile_options(paxledger_options INTERFACE -Wno-missing-field-initializers)
# Where files are compiled together, the private names of one file are seen by the next.
if(CMAKE_UNITY_BUILD)
  target_compile_options(paxledger_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage> -Wno-shadow)
endif()
# GCC 12 sees overlapping copies in std::string where there are none (GCC bug 105651).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  target_compile_options(paxledger_options INTERFACE -Wno-restrict)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC need not collect its own garbage before it has a gigabyte of it.
  target_compile_options(paxledger_options INTERFACE --param=ggc-min-heapsize=524288)
  # These passes take time to build, and gain this code no speed (docs/decisions/0133).
  target_compile_options(paxledger_options INTERFACE
    -fno-schedule-insns2 -fno-crossjumping -fno-tree-tail-merge -fno-optimize-strlen
    -fno-gcse -fno-tree-pre -fno-code-hoisting -fno-cse-follow-jumps -fno-rerun-cse-after-loop
    -fno-ipa-icf -fno-ipa-modref -fno-ipa-vrp -fno-ipa-bit-cp)
  # No function is replaced when a program is loaded, so GCC may inline it in spite of -fPIC.
  target_compile_options(paxledger_options INTERFACE -fno-semantic-interposition)
  # The tests are not optimised, and would otherwise get a function for each std::move and std::forward.
  target_compile_options(paxledger_options INTERFACE -ffold-simple-inlines)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # Clang counts changes of sign as conversions, and reports a deprecated call inside std::stable_sort of libstdc++ 12.
  target_compile_options(paxledger_options INTERFACE -Wno-sign-conversion -Wno-deprecated-declarations)
  # Without this, Clang refuses a precompiled header that comes from ccache.
  target_compile_options(paxledger_options INTERFACE "SHELL:-Xclang -fno-pch-timestamp")
endif()
# No program contains the path of the clone that has built it.
target_compile_options(paxledger_options INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# Bounds of spans, vectors and optionals are checked in release builds as well: assertions stay on.
target_compile_definitions(paxledger_options INTERFACE _GLIBCXX_ASSERTIONS)

if(PAXLEDGER_SANITIZE)
  target_compile_options(paxledger_options INTERFACE -fsanitize=${PAXLEDGER_SANITIZE}
                                                     -fno-omit-frame-pointer)
  # The sanitizers' own code makes GCC see uninitialized variants where there are none.
  target_compile_options(paxledger_options INTERFACE -Wno-maybe-uninitialized)
  target_link_options(paxledger_options INTERFACE -fsanitize=${PAXLEDGER_SANITIZE})
  if(PAXLEDGER_SANITIZE MATCHES "undefined")
    # A finding ends the program; by default UBSan prints it and the test passes.
    target_compile_options(paxledger_options INTERFACE -fno-sanitize-recover=all)
    target_link_options(paxledger_options INTERFACE -fno-sanitize-recover=all)
  endif()
endif()

# Unlike CXXFLAGS, these come after the flags of the build type and of each target.
separate_arguments(last_flags UNIX_COMMAND "$ENV{PAXLEDGER_CXXFLAGS}")
target_compile_options(paxledger_options INTERFACE ${last_flags})

# A program that a module declares with add_executable lands beside the others.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PAXLEDGER_BIN_DIR})

# Ninja 1.11 starts units in the order of their folders. The large ones come first, so that no core idles at the end.
set(large_modules
    servers/node tools/cli servers/etcd sim core/engine core/kv client operations/local_cluster tools/console undo/kube
    operations/backup servers/zeromq disk/upkeep disk/storage disk/history)
foreach(module IN LISTS large_modules)
  add_subdirectory(${module})
endforeach()

# All modules, from low to high.
foreach(module
        base base/json base/watchdog base/os base/logging
        core/ledger core/paxos core/kv core/recipes core/engine core/trace core/kubernetes
        network/wire network/net network/config
        disk/storage disk/history disk/upkeep
        client client/membership paxledger
        cmdline/arguments cmdline/terminal
        etcd servers/node servers/etcd sim old_data
        operations/importer undo/value_diff undo/kube servers/mirror undo
        operations/health operations/local_cluster tools/console operations/backup operations/admin operations/verify
        operations/tracer servers/zeromq tools/cli)
  if(NOT module IN_LIST large_modules)
    add_subdirectory(${module})
  endif()
endforeach()
