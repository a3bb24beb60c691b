"""Programs that run in the hosts of a lab, by Host.program(). Each is one file, and uses only the standard library."""
