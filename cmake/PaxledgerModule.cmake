# Where PAXLEDGER_PREBUILT names another build of the same sources, its libraries and programs are
# taken as they are, and an empty library replaces each one here.
set(stand_in ${PROJECT_BINARY_DIR}/stand_in.cpp)
file(CONFIGURE OUTPUT ${stand_in} CONTENT "// The code is elsewhere.\n")
if(PAXLEDGER_PREBUILT)
  load_cache(${PAXLEDGER_PREBUILT} READ_WITH_PREFIX prebuilt_ PAXLEDGER_BIN_DIR)
endif()

# paxledger_library(NAME SOURCE…) makes paxledger_NAME with the alias paxledger::NAME.
function(paxledger_library name)
  if(PAXLEDGER_PREBUILT)
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    add_library(paxledger_${name} STATIC ${stand_in})
    # A target of its own, so that CMake knows which libraries must come behind it.
    add_library(paxledger_${name}_prebuilt STATIC IMPORTED GLOBAL)
    set_target_properties(paxledger_${name}_prebuilt PROPERTIES
      IMPORTED_LOCATION ${PAXLEDGER_PREBUILT}/${folder}/libpaxledger_${name}.a)
    target_link_libraries(paxledger_${name} INTERFACE paxledger_${name}_prebuilt)
  else()
    add_library(paxledger_${name} STATIC ${ARGN})
  endif()
  add_library(paxledger::${name} ALIAS paxledger_${name})
endfunction()

# paxledger_split(TARGET UNIT…) compiles the subfolders of each UNIT, such as "keys+proofs", together.
# "." stands for the folder itself.
function(paxledger_split target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(unit IN LISTS ARGN)
    string(REPLACE "+" ";" patterns ${unit})
    list(GET patterns 0 group)
    list(TRANSFORM patterns APPEND /*.cpp)
    file(GLOB sources ${patterns})
    set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

# paxledger_module(NAME [PART] [QUICK] [FOLDERS subfolder…] [UNITS subfolder[+subfolder…]…]
#                  [DEPS module…] [LIBS library…] [PRIVATE_LIBS library…])
#
# One folder = one module = one static library `paxledger_NAME` with the alias `paxledger::NAME`,
# made of every .cpp file of the folder and FOLDERS but main.cpp. DEPS are the modules that it may include
# (scripts/internal/check_includes.py checks them against its table). A PART has only the files of FOLDERS.
# A QUICK module is optimised less, to build it sooner (Optimisation.cmake).
# A module is compiled as one unit. UNITS splits a large one, so that an edit rebuilds only a part of it.
function(paxledger_module name)
  cmake_parse_arguments(ARG "PART;QUICK" "" "FOLDERS;UNITS;DEPS;LIBS;PRIVATE_LIBS" ${ARGN})
  list(TRANSFORM ARG_FOLDERS APPEND /*.cpp)
  if(NOT ARG_PART)
    list(APPEND ARG_FOLDERS *.cpp)
  endif()
  file(GLOB sources CONFIGURE_DEPENDS ${ARG_FOLDERS})
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  if(NOT sources)
    set(sources ${stand_in})
  endif()
  paxledger_library(${name} ${sources})
  target_link_libraries(paxledger_${name} PUBLIC paxledger_options)
  paxledger_optimise(paxledger_${name} QUICK ${ARG_QUICK})
  if(ARG_UNITS)
    paxledger_split(paxledger_${name} ${ARG_UNITS})
  endif()
  foreach(dep IN LISTS ARG_DEPS)
    target_link_libraries(paxledger_${name} PUBLIC paxledger::${dep})
  endforeach()
  target_link_libraries(paxledger_${name} PUBLIC ${ARG_LIBS} PRIVATE ${ARG_PRIVATE_LIBS})
  if(TARGET paxledger_${name}_prebuilt)
    foreach(dep IN LISTS ARG_DEPS)
      target_link_libraries(paxledger_${name}_prebuilt INTERFACE paxledger::${dep})
    endforeach()
    target_link_libraries(paxledger_${name}_prebuilt INTERFACE ${ARG_LIBS} ${ARG_PRIVATE_LIBS})
  endif()
endfunction()

# paxledger_program(NAME [QUICK] [FOLDER subfolder] [DEPS module…] [LIBS library…])
#
# The program NAME from the folder's main.cpp and the files of FOLDER, put into PAXLEDGER_BIN_DIR (build/bin for the
# release preset) and installed with the project.
function(paxledger_program name)
  cmake_parse_arguments(ARG "QUICK" "FOLDER" "DEPS;LIBS" ${ARGN})
  if(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
    message(WARNING "${CMAKE_CURRENT_SOURCE_DIR}/main.cpp is missing, so ${name} is not built")
    return()
  endif()
  # The Python package keeps its programs in itself, where auditwheel can add the libraries that they need.
  set(folder ${CMAKE_INSTALL_BINDIR})
  if(DEFINED SKBUILD)
    set(folder paxledger/bin)
  endif()
  if(PAXLEDGER_PREBUILT)
    install(PROGRAMS ${prebuilt_PAXLEDGER_BIN_DIR}/${name} DESTINATION ${folder} COMPONENT python)
    return()
  endif()
  set(sources)
  if(ARG_FOLDER)
    file(GLOB sources CONFIGURE_DEPENDS ${ARG_FOLDER}/*.cpp)
  endif()
  add_executable(program_${name} main.cpp ${sources})
  set_target_properties(program_${name} PROPERTIES OUTPUT_NAME ${name}
                                                   RUNTIME_OUTPUT_DIRECTORY ${PAXLEDGER_BIN_DIR})
  target_link_libraries(program_${name} PRIVATE paxledger_options ${ARG_LIBS})
  paxledger_optimise(program_${name} QUICK ${ARG_QUICK})
  foreach(dep IN LISTS ARG_DEPS)
    target_link_libraries(program_${name} PRIVATE paxledger::${dep})
  endforeach()
  install(TARGETS program_${name} RUNTIME DESTINATION ${folder} COMPONENT python)
endfunction()
