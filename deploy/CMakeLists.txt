# The Debian package; scripts/package builds it.
install(TARGETS program_paxledger program_paxledgerd RUNTIME DESTINATION bin COMPONENT server)
install(PROGRAMS ../cpp/tools/cli/kube/kubectl-paxledger DESTINATION bin COMPONENT server)
install(FILES systemd/paxledger.service systemd/paxledger-backup.service systemd/paxledger-backup.timer
              systemd/paxledger-mirror.service systemd/paxledger-zeromq.service
        DESTINATION lib/systemd/system COMPONENT server)
install(FILES ../LICENSE DESTINATION share/doc/paxledger RENAME copyright COMPONENT server)
set(control_files debian/postinst debian/prerm debian/postrm debian/triggers)
if(TARGET program_paxledger-etcd)
  install(TARGETS program_paxledger-etcd RUNTIME DESTINATION bin COMPONENT server)
  install(FILES systemd/paxledger-etcd.service DESTINATION lib/systemd/system COMPONENT server)
  # Outside of the prefix, so only for the package.
  install(FILES systemd/paxledger-etcd.default DESTINATION /etc/default RENAME paxledger-etcd
          COMPONENT server EXCLUDE_FROM_ALL)
  list(APPEND control_files debian/conffiles)
endif()
list(TRANSFORM control_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALL_CMAKE_PROJECTS "${PROJECT_BINARY_DIR};paxledger;server;/" "${PROJECT_BINARY_DIR};paxledger;client;/")
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "Paxledger <paxledger@localhost>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${control_files})
include(CPack)
