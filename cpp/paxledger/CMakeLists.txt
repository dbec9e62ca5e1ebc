# libpaxledger.so, which other projects know as paxledger::client (docs/decisions/0033).
if(NOT PAXLEDGER_CPP_LIBRARY)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(client_library SHARED ${sources})
target_link_libraries(client_library PRIVATE paxledger_options paxledger::client paxledger::membership)
paxledger_optimise(client_library)
target_compile_features(client_library INTERFACE cxx_std_17)
# Only the installed headers are visible. In particular, a program must not get the recv() of network/net/sockets/listener.cpp.
target_link_options(client_library PRIVATE LINKER:--exclude-libs,ALL LINKER:--as-needed
                    LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/symbols.map)
set_target_properties(client_library PROPERTIES
  OUTPUT_NAME paxledger EXPORT_NAME client
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

include(CMakePackageConfigHelpers)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/paxledger)
# Sources for an earlier release compile unchanged. The soname keeps old binaries apart.
write_basic_package_version_file(paxledger-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(TARGETS client_library EXPORT paxledger-targets LIBRARY COMPONENT client
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES client.hpp coordination.hpp errors.hpp history.hpp topics.hpp transaction.hpp DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/paxledger
        COMPONENT client)
install(EXPORT paxledger-targets NAMESPACE paxledger:: DESTINATION ${package}
        COMPONENT client)
install(FILES paxledger-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/paxledger-config-version.cmake
        DESTINATION ${package} COMPONENT client)
