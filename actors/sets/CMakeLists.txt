# Sets as the store has them, and the means by which actors wait for it.
glocal_folder(glocal_stored_sets . EXCEPT "store_work|chore_actor" LINKS glocal_members glocal_model glocal_store_api)
glocal_library(glocal_store_work CAF COLD SOURCES chore_actor.cpp store_work.cpp LINKS glocal_stored_sets glocal_actors_state)
glocal_fuzzer(set_head_fuzz SOURCES set_head_fuzz.cpp LINKS glocal_stored_sets)
