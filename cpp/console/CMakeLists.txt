paxledger_module(console QUICK DEPS base client control ledger kv recipes config readable
                 LIBS paxledger::json PRIVATE_LIBS paxledger::http paxledger::log Threads::Threads)

# The files of the page become part of the program.
foreach(name index.html console.js console.css)
  string(MAKE_C_IDENTIFIER ${name} variable)
  file(READ page/${name} ${variable})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/${name})
endforeach()
configure_file(page.cpp.in page.cpp @ONLY)
if(NOT PAXLEDGER_PREBUILT)
  target_sources(paxledger_console PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
endif()
