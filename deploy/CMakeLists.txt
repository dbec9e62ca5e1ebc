# The Debian package; scripts/package builds it.
install(TARGETS program_paxledger program_paxledgerd RUNTIME DESTINATION bin COMPONENT server)
install(FILES systemd/paxledger.service DESTINATION lib/systemd/system COMPONENT server)

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALL_CMAKE_PROJECTS "${PROJECT_BINARY_DIR};paxledger;server;/" "${PROJECT_BINARY_DIR};paxledger;client;/")
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "Paxledger <paxledger@localhost>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst
                                       ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm
                                       ${CMAKE_CURRENT_SOURCE_DIR}/debian/triggers)
include(CPack)
