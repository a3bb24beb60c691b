"""What scripts/demo runs. Each demo prints its checks as it makes them, and exits with 1 if one does not hold."""
