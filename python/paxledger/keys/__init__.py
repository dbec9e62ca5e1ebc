"""What reads and writes return: entries, commits and blocks."""
