"""Format the times and rates of `tune`."""

HOUR_S = 3600.0


def format_ms(duration_s: float) -> str:
    """Format a duration as options take it."""
    return f"{duration_s * 1e3:.6f}".rstrip("0").rstrip(".") + "ms"


def format_setting(duration_s: float) -> str:
    """Format a timeout or an interval exactly."""
    return f"{duration_s:g} s" if duration_s >= 1 else f"{duration_s * 1e3:g} ms"


def format_span(duration_s: float) -> str:
    """Format a long duration with two significant digits."""
    for unit, length in (("days", 48 * HOUR_S), ("h", HOUR_S), ("min", 60)):
        if duration_s >= length:
            size = 24 * HOUR_S if unit == "days" else length
            return f"{format_rate(duration_s / size)} {unit}"
    return f"{format_rate(duration_s)} s"


def format_rate(value: float) -> str:
    """Format a number with two significant digits."""
    return f"{float(f'{value:.2g}'):,.10g}"
