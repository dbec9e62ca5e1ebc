# Installs the manual pages and completions that the programs in ${programs} print.
set(share "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/share")

# Saves the output of a command below share/.
function(install_output file)
  get_filename_component(folder "${share}/${file}" DIRECTORY)
  file(MAKE_DIRECTORY "${folder}")
  execute_process(COMMAND ${ARGN} OUTPUT_FILE "${share}/${file}" COMMAND_ERROR_IS_FATAL ANY)
endfunction()

install_output(bash-completion/completions/paxledger "${programs}/paxledger" completion bash)
install_output(zsh/vendor-completions/_paxledger "${programs}/paxledger" completion zsh)
install_output(fish/vendor_completions.d/paxledger.fish "${programs}/paxledger" completion fish)

execute_process(COMMAND "${programs}/paxledger" help --man "${share}/man/man1" COMMAND_ERROR_IS_FATAL ANY)
install_output(man/man1/paxledgerd.1 "${programs}/paxledgerd" --help-man)
if(EXISTS "${programs}/paxledger-etcd")
  install_output(man/man1/paxledger-etcd.1 "${programs}/paxledger-etcd" --help-man)
endif()
file(GLOB pages "${share}/man/man1/paxledger*.1")
execute_process(COMMAND gzip --best --no-name --force ${pages} COMMAND_ERROR_IS_FATAL ANY)
