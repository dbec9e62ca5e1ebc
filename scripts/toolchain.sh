# shellcheck shell=bash
# Sourced at the top of the repository: selects what scripts/install-toolchain has installed, if anything.
if [[ -d build/toolchain/conda-meta && ${PAXLEDGER_TOOLCHAIN:-} != "$PWD/build/toolchain" ]]; then
  export PAXLEDGER_TOOLCHAIN=$PWD/build/toolchain
  export PATH=$PAXLEDGER_TOOLCHAIN/bin:$PATH CMAKE_PREFIX_PATH=$PAXLEDGER_TOOLCHAIN
  export CC=$PAXLEDGER_TOOLCHAIN/bin/gcc CXX=$PAXLEDGER_TOOLCHAIN/bin/g++
  export PKG_CONFIG_PATH=$PAXLEDGER_TOOLCHAIN/lib/pkgconfig
fi
