# What Paxledger stands on, under one name for each purpose, so that a module says `paxledger::zmq`
# and only this file knows how a system ships it. scripts/install-deps installs all of it.
# Debian 12 has the oldest versions that are tested.
#
#   paxledger::zmq      libzmq and cppzmq            #include <zmq.hpp>
#   paxledger::msgpack  msgpack-cxx without Boost    #include <msgpack.hpp>
#   paxledger::yaml     yaml-cpp                     #include <yaml-cpp/yaml.h>
#   paxledger::log      spdlog and its fmt           #include <spdlog/spdlog.h>, <fmt/format.h>
#   paxledger::json     nlohmann-json                #include <nlohmann/json.hpp>; this is the module cpp/base/json
#   paxledger::cli11    CLI11                        #include <CLI/CLI.hpp>
#   paxledger::crc32c   ISA-L                        #include <isa-l/crc.h>, crc32_iscsi()
#   paxledger::zip      libzip                       #include <zip.h>
#   paxledger::unicode  utf8proc                     #include <utf8proc.h>
#   paxledger::http     GNU libmicrohttpd            #include <microhttpd.h>
#   paxledger::sodium   libsodium                    #include <sodium.h>
#   paxledger::zstd     Zstandard                    #include <zstd.h>
#   paxledger::http2    nghttp2                      #include <nghttp2/nghttp2.h>
#   OpenSSL::Crypto, OpenSSL::SSL, Threads::Threads  under their own names
#
# Only the etcd front needs these, and it is left out if one is missing:
#
#   paxledger::http1    http-parser                  #include <http_parser.h>
#   paxledger::bcrypt   libxcrypt                    #include <crypt.h>
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto SSL)

# paxledger_dependency(NAME LIBRARY…) makes the target paxledger::NAME of the given libraries.
function(paxledger_dependency name)
  add_library(paxledger_dep_${name} INTERFACE)
  add_library(paxledger::${name} ALIAS paxledger_dep_${name})
  target_link_libraries(paxledger_dep_${name} INTERFACE ${ARGN})
endfunction()

# Debian's libzmq comes without a CMake file, so pkg-config finds it; cppzmq is a header beside it.
pkg_check_modules(libzmq REQUIRED IMPORTED_TARGET libzmq>=4.3.4)
# Its flags name headers that only libzmq itself needs, and in another order each time that CMake runs, so that
# everything would be compiled again.
set_target_properties(PkgConfig::libzmq PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "" INTERFACE_COMPILE_OPTIONS "")
find_path(CPPZMQ_INCLUDE_DIR zmq.hpp REQUIRED)
paxledger_dependency(zmq PkgConfig::libzmq Threads::Threads)
target_include_directories(paxledger_dep_zmq SYSTEM INTERFACE ${CPPZMQ_INCLUDE_DIR})

# The package file of msgpack-cxx demands Boost, which MSGPACK_NO_BOOST makes needless.
find_path(MSGPACK_INCLUDE_DIR msgpack.hpp REQUIRED)
paxledger_dependency(msgpack)
target_include_directories(paxledger_dep_msgpack SYSTEM INTERFACE ${MSGPACK_INCLUDE_DIR})
target_compile_definitions(paxledger_dep_msgpack INTERFACE MSGPACK_NO_BOOST
                                                           MSGPACK_DEFAULT_API_VERSION=3)
# Without inlining, GCC takes the zone's own operators new and delete for mismatched ones.
target_compile_options(paxledger_dep_msgpack INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium>=1.0.18)
paxledger_dependency(sodium PkgConfig::libsodium)

find_package(yaml-cpp 0.7 REQUIRED)
if(TARGET yaml-cpp::yaml-cpp)
  paxledger_dependency(yaml yaml-cpp::yaml-cpp)
else()
  paxledger_dependency(yaml yaml-cpp)
endif()

find_package(spdlog 1.10 REQUIRED)
get_target_property(spdlog_definitions spdlog::spdlog INTERFACE_COMPILE_DEFINITIONS)
get_target_property(spdlog_headers spdlog::spdlog INTERFACE_INCLUDE_DIRECTORIES)
if("SPDLOG_FMT_EXTERNAL" IN_LIST spdlog_definitions OR NOT EXISTS "${spdlog_headers}/spdlog/fmt/bundled/format.h")
  find_package(fmt 9 REQUIRED)
  paxledger_dependency(log spdlog::spdlog fmt::fmt)
else()
  # This spdlog contains its own fmt. Two versions do not compile in one file, so <fmt/…> must be that one.
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/bundled)
  file(CREATE_LINK ${spdlog_headers}/spdlog/fmt/bundled ${PROJECT_BINARY_DIR}/bundled/fmt SYMBOLIC)
  paxledger_dependency(log spdlog::spdlog)
  include_directories(BEFORE SYSTEM ${PROJECT_BINARY_DIR}/bundled)
endif()

find_package(nlohmann_json 3.10 REQUIRED)

find_package(CLI11 2.1 REQUIRED)
paxledger_dependency(cli11 CLI11::CLI11)

# Debian 12 has no package of google/crc32c. ISA-L is packaged everywhere, and its crc32_iscsi is
# the same polynomial, with the processor's own instruction.
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal>=2.30)
paxledger_dependency(crc32c PkgConfig::isal)

pkg_check_modules(libzip REQUIRED IMPORTED_TARGET libzip>=1.7)
paxledger_dependency(zip PkgConfig::libzip)

# The pkg-config file of Debian's utf8proc 2.8 names the version 2.6.
pkg_check_modules(libutf8proc REQUIRED IMPORTED_TARGET libutf8proc>=2.6)
paxledger_dependency(unicode PkgConfig::libutf8proc)

pkg_check_modules(libmicrohttpd REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.75)
paxledger_dependency(http PkgConfig::libmicrohttpd)

pkg_check_modules(libzstd REQUIRED IMPORTED_TARGET libzstd>=1.4)
paxledger_dependency(zstd PkgConfig::libzstd)

pkg_check_modules(libnghttp2 REQUIRED IMPORTED_TARGET libnghttp2>=1.52)
paxledger_dependency(http2 PkgConfig::libnghttp2)

pkg_check_modules(libxcrypt QUIET IMPORTED_TARGET libxcrypt>=4.4)
find_path(HTTP_PARSER_INCLUDE_DIR http_parser.h)
find_library(HTTP_PARSER_LIBRARY http_parser)
if(HTTP_PARSER_INCLUDE_DIR AND HTTP_PARSER_LIBRARY AND libxcrypt_FOUND)
  paxledger_dependency(bcrypt PkgConfig::libxcrypt)
  paxledger_dependency(http1 ${HTTP_PARSER_LIBRARY})
  target_include_directories(paxledger_dep_http1 SYSTEM INTERFACE ${HTTP_PARSER_INCLUDE_DIR})
else()
  message(STATUS "paxledger-etcd is not built; scripts/install-deps etcd installs its libraries")
endif()
