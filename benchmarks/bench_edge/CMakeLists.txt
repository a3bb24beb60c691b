# No test fails for a time: this shows that each event comes to its end.
add_test(NAME bench_edge COMMAND /usr/bin/python3 -B -m benchmarks.bench_edge.bench_edge --json --flows 20000 --rate 10000 --subscribers 3000 --eids 20000 --instances 2 --patience 40)
glocal_cluster_tests(bench_edge SECONDS 100)
set_tests_properties(bench_edge PROPERTIES ENVIRONMENT GLOCAL_BUILD=${CMAKE_BINARY_DIR} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
