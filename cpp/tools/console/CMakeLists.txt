paxledger_module(console QUICK FOLDERS undo DEPS base os client health local_cluster ledger kv kubernetes recipes config value_diff kube
                 undo terminal
                 LIBS paxledger::json PRIVATE_LIBS paxledger::http paxledger::log Threads::Threads)

# A notebook's widget can load only one module. So the modules of the script are joined into console.js, without
# their imports (page/script/main.js has the rules). The Python package installs that file too.
file(GLOB_RECURSE script_modules CONFIGURE_DEPENDS page/script/*.js)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script_modules})
set(console_js "")
foreach(module IN LISTS script_modules)
  file(READ ${module} text)
  string(REGEX REPLACE "\nimport [^;]*;" "" text "\n${text}")
  string(APPEND console_js "${text}")
endforeach()
file(CONFIGURE OUTPUT console.js CONTENT "@console_js@" @ONLY)

# The files of the page become part of the program.
foreach(name index.html console.css)
  string(MAKE_C_IDENTIFIER ${name} variable)
  file(READ page/${name} ${variable})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/${name})
endforeach()
configure_file(page.cpp.in page.cpp @ONLY)
if(NOT PAXLEDGER_PREBUILT)
  target_sources(paxledger_console PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
endif()
