"""Checks of the day that glocal does not meet yet. They are made and shown, and fail nothing. Deleting a row turns its check on."""

from fnmatch import fnmatch

STATUS = "A console and a status that can be believed"

# The check, the events in which it may fail, and the title of the issue that will mend it.
KNOWN_FAILURES = [
    ("status is true", "lose the Internet", STATUS),
]


def issue_of(check: str, event: str) -> str | None:
    return next((title for checks, events, title in KNOWN_FAILURES if fnmatch(check, checks) and fnmatch(event, events)), None)
