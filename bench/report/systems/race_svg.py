"""Draw the failover race after a crash as an animated SVG, for a README or slides.

All motion is CSS, so a page shows it as a plain image. A reader who prefers reduced motion sees the
final frame.
"""

from collections.abc import Callable, Sequence

from bench._support.escaping import escape_xml
from bench.report.systems.failover_race import Racer

FAULT = "leader-crash"
LENGTH = 10.0  # seconds
# Seconds of the film: the crash; until when time passes as it did; and until when it runs faster
CRASH_AT = 0.8
REAL_UNTIL = 6.2
FAST_UNTIL = 8.4
ROUNDING = 1e-6  # seconds
FIRST_SCALE = 2.0  # seconds that fill the width at first
# Pixels
TOP = 96
ROW_HEIGHT = 31
BAR_WIDTH = 380
TEXT_WIDTH = 350  # for times and settings, on the right
LETTER_WIDTH = 9.3  # in a name
STYLE = """
text{font:15px system-ui,"Segoe UI",Roboto,"DejaVu Sans",sans-serif;fill:#17191c}\
.b{font-weight:700}.e{text-anchor:end}
.s{fill:#5b6067;font-size:13px}.h{font-size:25px;font-weight:700}.c{font-size:34px;font-weight:700}\
.g{fill:#17191c}.r{fill:#9aa1ab}.l{fill:#f2b100}
.p{fill:#fff}\
@media(prefers-color-scheme:dark){text,.g{fill:#e9eaec}.s{fill:#a8adb5}.p{fill:#15171a}}
@media(prefers-reduced-motion:reduce){*{animation:none!important}}
"""


class Motion:
    """Collects the CSS rules of an animated drawing."""

    def __init__(self, last: float) -> None:
        self.last = last  # seconds after the crash at which the last system has a leader again
        self.rules = list[str]()

    def pass_time(self, moment: float) -> float:
        """Convert a time in the animation to the time since the crash."""
        if moment <= REAL_UNTIL:
            return min(self.last, max(0.0, moment - CRASH_AT))
        before = min(self.last, REAL_UNTIL - CRASH_AT)
        part = (moment - REAL_UNTIL) / (FAST_UNTIL - REAL_UNTIL)
        return before + (self.last - before) * min(1.0, part)

    def move(self, place: Callable[[float], str], steps: int, how: str = "linear") -> str:
        """Make a class whose elements are, at each time since the crash, as `place` says."""
        moments = [LENGTH * step / steps for step in range(steps + 1)]
        places = [place(self.pass_time(moment)) for moment in moments]
        stops = []
        for step, now in enumerate(places):
            first = max(0, step - 1)
            near = set(places[first : step + 2])
            is_end = step in (0, steps)
            # Between two places that are the same, no stop is needed
            if is_end or len(near) > 1:
                percent = 100 * step / steps
                stops.append(f"{percent:.4g}%{{{now}}}")
        name = f"m{len(self.rules)}"
        end = place(self.last)  # for readers who want less motion
        animation = f"animation:{name} {LENGTH:g}s {how} infinite"
        frames = "".join(stops)
        look = f".{name}{{{end};{animation}}}"
        self.rules.append(f"{look}@keyframes {name}{{{frames}}}")
        return name


def format_race(racers: Sequence[Racer]) -> str:
    """Return the animation, or an empty string if no system recovered."""
    racing = _choose_racers(racers)
    if not racing:
        return ""
    slowest = racing[-1].runs[FAULT]
    motion = Motion(slowest.nobody)
    longest = max(len(racer.name) for racer in racing)
    left = round(56 + LETTER_WIDTH * longest)
    width = left + BAR_WIDTH + TEXT_WIDTH
    height = TOP + ROW_HEIGHT * len(racing)
    rows = []
    for place, racer in enumerate(racing):
        took = racer.runs[FAULT].nobody
        row = _draw_row(motion, racer, took, left)
        y = TOP + ROW_HEIGHT * place
        rows.append(f'<g transform="translate(0 {y})">{row}</g>')
    clock = _draw_clock(motion)
    head = "Every leader has just crashed"
    what = "Failover time in one stored trial each, and the setting that decides it"
    return "".join(
        (
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" role="img">',
            f"<title>{head}</title>",
            f"<style>{STYLE.strip()}{''.join(motion.rules)}</style>",
            f"<rect class='p' width='{width}' height='{height}'/>",
            f'<text class="h" x="20" y="40">{head}.</text>',
            f'<text class="s" x="20" y="64">{what}</text>',
            f'<svg x="{width - 220}" width="200" height="56">{clock}</svg>',
            *rows,
            "</svg>\n",
        )
    )


def _choose_racers(rows: Sequence[Racer]) -> list[Racer]:
    """Choose the systems that recovered, fastest first.

    Of systems with the same setting, only the first is shown.
    """

    def took(row: Racer) -> float:
        return row.runs[FAULT].nobody

    back = [row for row in rows if FAULT in row.runs and took(row) >= 0]
    first = {row.decides or row.name: row for row in sorted(back, key=took, reverse=True)}
    return sorted(first.values(), key=took)


def _draw_row(motion: Motion, row: Racer, took: float, left: float) -> str:
    """Draw a system's bar, which grows until it has a leader and then shows the time."""

    def reach(time: float) -> float:
        """Return the end of the bar as a fraction of the width."""
        return min(time, took) / max(time, FIRST_SCALE)

    def grow(time: float) -> str:
        return f"transform:scaleX({reach(time):.3f})"

    def follow(time: float) -> str:
        return f"transform:translateX({BAR_WIDTH * reach(time):.0f}px)"

    def darken(time: float) -> str:
        return f"opacity:{int(0 < time < took - ROUNDING)}"

    def appear(time: float) -> str:
        return f"opacity:{int(time >= took - ROUNDING)}"

    bar = motion.move(grow, 80)
    end = motion.move(follow, 80)
    dark = motion.move(darken, 200, "step-end")
    told = motion.move(appear, 200, "step-end")
    time = f"{took:.2f}" if took < 0.1 else f"{took:.1f}"
    size = f'width="{BAR_WIDTH}" height="18"'
    return "".join(
        (
            f'<text class="b e" x="{left - 42}" y="5">{escape_xml(row.name)}</text>',
            f'<circle class="l" cx="{left - 20}" r="8"/>',
            f'<circle class="g {dark}" cx="{left - 20}" r="8.5"/>',
            f'<g transform="translate({left} -9)"><rect class="r {bar}" {size}/>',
            f'<g class="{dark}"><rect class="g {bar}" {size}/></g></g>',
            f'<g transform="translate({left + 9} 5)"><g class="{end}">',
            f'<text class="b {told}">{time} s</text></g></g>',
            f'<text class="s" x="{left + BAR_WIDTH + 72}" y="5">{escape_xml(row.decides)}</text>',
        )
    )


def _draw_clock(motion: Motion) -> str:
    """Draw the time since the crash, as a column of values that scrolls behind a window."""
    moments = [LENGTH * step / 100 for step in range(101)]
    times = {round(motion.pass_time(moment), 1) for moment in moments}
    lines = {time: 50 * place for place, time in enumerate(sorted(times))}  # pixels
    digits = [f'<text class="c e" y="{y}">{time:.1f} s</text>' for time, y in lines.items()]

    def roll(time: float) -> str:
        y = lines[round(time, 1)]
        return f"transform:translateY({-y}px)"

    rolling = motion.move(roll, 100, "step-end")
    column = "".join(digits)
    return f'<g transform="translate(200 42)"><g class="{rolling}">{column}</g></g>'
