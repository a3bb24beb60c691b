# RADIUS accounting as a source of holders.
glocal_folder(glocal_radius . CAF LINKS glocal_subscribers)
glocal_fuzzer(radius_fuzz SOURCES radius_fuzz.cpp LINKS glocal_radius)
