"""A day of the reference provider, configs/isp.yaml: its network, what happens to it, and the checkers that watch."""
