paxledger_module(base PRIVATE_LIBS paxledger::unicode)
set_target_properties(paxledger_base PROPERTIES UNITY_BUILD OFF)  # scripts/internal/check_purity.py knows one by name
