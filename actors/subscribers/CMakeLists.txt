# Subscribers: their records, the holders of addresses, and their plans and usage.
glocal_folder(glocal_subscribers . CAF LINKS glocal_store_work glocal_actors_edge_shared nlohmann_json::nlohmann_json)
