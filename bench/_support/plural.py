"""Numbers with their nouns."""


def pluralize(number: int, one: str, many: str = "") -> str:
    """Format a number with its noun, such as "1 trial" or "1,000 trials"; `many` is irregular."""
    noun = one if number == 1 else many or f"{one}s"
    return f"{number:,} {noun}"
