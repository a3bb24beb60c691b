glocal_library(glocal_exact_match
  SOURCES cuckoo_table.cpp mapped_file.cpp match_table.cpp
  LINKS glocal_classify glocal_base)

glocal_test(exact_match_test
  THREADS "[threads]"
  SOURCES match_table_test.cpp timing_wheel_test.cpp
  LINKS glocal_exact_match)
