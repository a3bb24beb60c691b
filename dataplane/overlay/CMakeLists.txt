glocal_library(glocal_overlay
  SOURCES encapsulation.cpp lisp.cpp lisp_gpe_nsh.cpp underlay_error.cpp
  LINKS glocal_wire)

glocal_test(overlay_test
  SOURCES encapsulation_test.cpp
  LINKS glocal_overlay glocal_wire_testing)

glocal_fuzzer(decapsulate_fuzz SOURCES decapsulate_fuzz.cpp LINKS glocal_overlay glocal_wire_testing)
