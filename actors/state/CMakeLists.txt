glocal_folder(glocal_actors_state . CAF LINKS glocal_actors_catalogue)
glocal_test(actors_state_test CAF FOLDERS . LINKS glocal_actors_state glocal_actors_store)
glocal_fuzzer(resolver_codec_fuzz SOURCES resolver_codec_fuzz.cpp LINKS glocal_actors_state)
