# Policies as a pure library: values in, a chain out. No CAF, no clock, no store.
glocal_library(glocal_policy
  SOURCES chain_cache.cpp chain_planner.cpp deal.cpp delay_table.cpp layer.cpp layered_path.cpp maglev.cpp policies.cpp repertoire.cpp
  LINKS glocal_base)
glocal_test(policy_test
  SOURCES chain_cache_test.cpp chain_planner_test.cpp deal_test.cpp delay_table_test.cpp layered_path_test.cpp maglev_test.cpp policies_test.cpp repertoire_test.cpp
  LINKS glocal_policy)
