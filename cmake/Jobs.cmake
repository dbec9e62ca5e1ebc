# Chooses how many compilers run at once: one for each core, but no more than fit into memory. The environment variable
# CMAKE_BUILD_PARALLEL_LEVEL overrides that.
#
# The number becomes a job pool of Ninja, so it holds for pip and for `cmake --build` as it does for scripts/build.
# `cmake -P cmake/Jobs.cmake` prints it. Tests add -DSYSTEM_ROOT=FOLDER, which has their own proc/ and sys/.

# The peak of the largest units (docs/decisions/0132).
set(job_mebibytes 1536)

# Lowers the variable `mebibytes` to the limit of a cgroup, and to those of its parents. A container often sees only
# its own cgroup, at the top of the mount.
function(paxledger_apply_cgroup_limits mount cgroup limit_file)
  string(REPLACE "/" ";" names "${cgroup}")
  set(folder ${SYSTEM_ROOT}${mount})
  foreach(name IN ITEMS . ${names})
    string(APPEND folder /${name})
    set(limit_bytes "")
    if(EXISTS ${folder}/${limit_file})
      file(STRINGS ${folder}/${limit_file} limit_bytes REGEX "^[0-9]+$")  # "max" means no limit
    endif()
    if(NOT limit_bytes STREQUAL "")
      math(EXPR limit "${limit_bytes} >> 20")
      if(limit LESS mebibytes)
        set(mebibytes ${limit})
      endif()
    endif()
  endforeach()
  set(mebibytes ${mebibytes} PARENT_SCOPE)
endfunction()

# Returns the lines of a file in /proc that match. There are none in a chroot without /proc.
function(paxledger_read_proc result name pattern)
  set(lines "")
  if(EXISTS ${SYSTEM_ROOT}/proc/${name})
    file(STRINGS ${SYSTEM_ROOT}/proc/${name} lines REGEX ${pattern})
  endif()
  set(${result} "${lines}" PARENT_SCOPE)
endfunction()

function(paxledger_choose_jobs result)
  set(wanted "$ENV{CMAKE_BUILD_PARALLEL_LEVEL}")
  if(wanted MATCHES "^0*[1-9][0-9]*$")
    set(${result} ${wanted} PARENT_SCOPE)
    return()
  elseif(NOT wanted STREQUAL "")
    message(FATAL_ERROR "CMAKE_BUILD_PARALLEL_LEVEL is '${wanted}': set it to a positive number, or unset it")
  endif()

  execute_process(COMMAND nproc OUTPUT_VARIABLE cores OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  math(EXPR mebibytes "${cores} * ${job_mebibytes}")

  paxledger_read_proc(available meminfo "^MemAvailable:")
  if(available MATCHES "([0-9]+) kB")
    math(EXPR available "${CMAKE_MATCH_1} >> 10")
    if(available LESS mebibytes)
      set(mebibytes ${available})
    endif()
  endif()

  paxledger_read_proc(cgroups self/cgroup ":/")
  foreach(line IN LISTS cgroups)
    if(line MATCHES "^0::(.*)")
      paxledger_apply_cgroup_limits(/sys/fs/cgroup "${CMAKE_MATCH_1}" memory.max)
    elseif(line MATCHES "^[0-9]+:memory:(.*)")
      paxledger_apply_cgroup_limits(/sys/fs/cgroup/memory "${CMAKE_MATCH_1}" memory.limit_in_bytes)
    endif()
  endforeach()

  math(EXPR jobs "${mebibytes} / ${job_mebibytes}")
  if(jobs EQUAL 0)
    set(jobs 1)
  endif()
  set(${result} ${jobs} PARENT_SCOPE)
endfunction()

paxledger_choose_jobs(jobs)
if(CMAKE_SCRIPT_MODE_FILE)
  execute_process(COMMAND ${CMAKE_COMMAND} -E echo ${jobs})
else()
  message(STATUS "Jobs: ${jobs}; CMAKE_BUILD_PARALLEL_LEVEL sets another number")
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS paxledger_jobs=${jobs})
  set(CMAKE_JOB_POOL_COMPILE paxledger_jobs)
  set(CMAKE_JOB_POOL_LINK paxledger_jobs)
endif()
