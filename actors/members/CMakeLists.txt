# The members of sets as values, and the files that they come in.
glocal_folder(glocal_members . LINKS glocal_base glocal_classify)
glocal_test(members_test FOLDERS . LINKS glocal_members)
glocal_fuzzer(member_fuzz SOURCES member_fuzz.cpp LINKS glocal_members)
glocal_fuzzer(record_fuzz SOURCES record_fuzz.cpp LINKS glocal_members)
