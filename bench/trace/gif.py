"""Render the playback of a trial as an animated GIF for slides."""

import io
import math
import textwrap
from collections.abc import Iterator, Sequence
from typing import Any

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.patches import Circle, Polygon
from matplotlib.text import Text
from PIL import Image

from algorithms.model import Id
from bench._support.shared_paths import share_text
from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY
from bench.trace.diagram import CRASH_COLOUR, INK, KIND_COLOURS
from bench.trace.playback import make_playback
from bench.trace.playback_schema import Flight, Leadership, Playback, PlaybackStep
from bench.trial.events import Log

FRAMES_PER_STEP = 5
MAX_FRAMES = 400  # a longer trial skips steps
MAX_TITLE = 42  # characters that fit beside the count of messages
FRAME_MS = 140
LAST_FRAME_MS = 4000
WHITE = "#FFFFFF"
Point = tuple[float, float]


def render_gif(log: Log) -> bytes:
    """Return the animation of a trial as a GIF."""
    frames = list(draw_frames(make_playback(log)))
    # All frames share a palette, so that only what moves takes room in the file
    some = Image.fromarray(np.concatenate(frames[:: 1 + len(frames) // 9]))
    palette = some.quantize(128, Image.Quantize.MAXCOVERAGE)
    first, *others = (
        Image.fromarray(frame).quantize(palette=palette, dither=Image.Dither.NONE)
        for frame in frames
    )
    output = io.BytesIO()
    first.save(
        output,
        "GIF",
        save_all=True,
        append_images=others,
        duration=[*[FRAME_MS] * len(others), LAST_FRAME_MS],
        loop=0,
    )
    return output.getvalue()


def draw_frames(playback: Playback) -> Iterator["np.ndarray"]:
    """Yield the frames of the animation as arrays of pixels.

    Nodes and labels are drawn once per step; only messages are drawn in every frame.
    """
    places = place_nodes(len(playback.ids))
    last = len(playback.steps)
    drawn = 0  # the step that is seen now
    with mpl.rc_context(FIGURE_STYLE):
        canvas: Any = FigureCanvasAgg(Figure(figsize=(4.8, 5.4), dpi=100))
        axis = canvas.figure.add_axes((0, 0, 1, 1), xlim=(-1.4, 1.4), ylim=(-1.67, 1.48))
        axis.axis("off")
        for time in np.linspace(1, last, min(last * FRAMES_PER_STEP, MAX_FRAMES)):
            if int(time) != drawn:
                drawn = int(time)
                draw_step(axis, playback, places, drawn)
                canvas.draw()
                still = canvas.copy_from_bbox(canvas.figure.bbox)
            canvas.restore_region(still)
            for flight in playback.flights:
                if flight.sent <= time < flight.ended:
                    axis.draw_artist(draw_flight(axis, flight, places, time))
            yield np.array(canvas.renderer.buffer_rgba())[..., :3]


def place_nodes(n: int) -> list[Point]:
    """Return the coordinates of n nodes on a circle, clockwise from the top."""
    angles = [2 * math.pi * position / n for position in range(n)]
    return [(math.sin(angle), math.cos(angle)) for angle in angles]


def node_radius(places: Sequence[Point]) -> float:
    """Return a node radius at which neighbours do not touch."""
    return min(0.18, 0.72 * math.sin(math.pi / max(len(places), 3)))


def draw_step(axis: Axes, playback: Playback, places: Sequence[Point], step: int) -> None:
    """Draw everything except the messages, in the state after `step` steps."""
    for artist in [*axis.patches, *axis.texts]:
        artist.remove()
    radius = node_radius(places)
    sent = [flight for flight in playback.flights if flight.sent <= step]
    for link in {frozenset((flight.source, flight.target)) for flight in sent}:
        ends = [places[end] for end in link]
        axis.add_patch(Polygon(ends, closed=False, edgecolor="#DDDDDD", linewidth=1))

    for hop in playback.path:
        if hop.sent <= step < hop.until:
            ends = [places[hop.source], places[hop.target]]
            axis.add_patch(Polygon(ends, closed=False, edgecolor=GREY, linewidth=3.5))

    states = {position: PlaybackStep(position) for position in range(len(playback.ids))}
    for position in playback.dead:
        states[position].state = "down"
    for done in playback.steps[:step]:
        states[done.node] = done
    leadership = next(it for it in reversed(playback.leaderships) if it.step <= step)
    for position, identity in enumerate(playback.ids):
        draw_node(axis, places[position], radius, identity, states[position], leadership)

    latest = playback.steps[step - 1]
    text = latest.text
    if latest.node >= 0:
        text = f"{playback.ids[latest.node]} {text}"
        place = places[latest.node]
        ring = Circle(place, radius + 0.035, fill=False, edgecolor="#0B5CAD", linewidth=2)
        axis.add_patch(ring)

    all_messages = sum(flight.counts for flight in playback.flights)
    counts = f"{sum(flight.counts for flight in sent)} of {all_messages} messages"
    title = textwrap.shorten(share_text(playback.title), MAX_TITLE, placeholder=" …")
    axis.text(-1.34, 1.43, title, weight="bold", size=10, va="top")
    axis.text(1.34, 1.43, counts, size=8.5, color=GREY, ha="right", va="top")
    draw_note(axis, playback.steps[:step], leadership)
    if latest.mark == "wrong":
        text = text.partition("\n")[0]
    said = textwrap.fill(share_text(text).replace("\n", ". "), 62, max_lines=2)
    axis.text(-1.34, -1.35, said, size=9.5, va="top", linespacing=1.3)


def draw_note(axis: Axes, steps: Sequence[PlaybackStep], leadership: Leadership) -> None:
    """Name a violation among the steps so far, or else two leaders, between the nodes."""
    # A long trial skips steps, so the first violation stays in view
    wrong = next((done for done in steps if done.mark == "wrong"), None)
    text = wrong.text.rpartition("\n")[2] if wrong else leadership.text
    if not text:
        return
    colour = INK if leadership.stale else CRASH_COLOUR
    box = {"facecolor": WHITE, "edgecolor": colour}
    words = textwrap.fill(share_text(text), 32)
    axis.text(0, 0, words, size=9, color=colour, ha="center", va="center", bbox=box)


# A node is drawn from its place, its own view and that of the row
def draw_node(  # noqa: PLR0913
    axis: Axes,
    place: Point,
    radius: float,
    identity: Id,
    state: PlaybackStep,
    leadership: Leadership,
) -> None:
    """Draw a node in its current state."""
    face = "#F3F4F6"
    edge = GREY
    alpha = 1.0
    ink = INK
    if state.state == "down":
        face = WHITE
        edge = CRASH_COLOUR
        alpha = 0.4
        ink = CRASH_COLOUR
    role = ""
    if identity in leadership.stale:
        role = "stale leader"
    elif identity in leadership.leaders:
        face = "#FFC20A"
        role = "leads"
    elif state.leader == identity:
        role = "thinks it leads"
    elif state.leader:
        role = f"follows {state.leader}"

    line = ":" if state.state else "-"
    disc = Circle(place, radius, facecolor=face, edgecolor=edge, linestyle=line, linewidth=1.4)
    axis.add_patch(disc)
    x, y = place
    middle: Any = {"ha": "center", "va": "center"}
    axis.text(x, y, str(identity), size=85 * radius, weight="bold", alpha=alpha, **middle)
    if radius > 0.12:  # otherwise texts would touch
        side = 1 if y > 0.01 else -1
        beside = y + side * (radius + 0.11)
        axis.text(x, beside, state.state or role, size=8.5, color=ink, **middle)


def draw_flight(axis: Axes, flight: Flight, places: Sequence[Point], time: float) -> Text:
    """Draw a message at its current position; an undelivered message fades out."""
    radius = node_radius(places)
    source = np.array(places[flight.source])
    target = np.array(places[flight.target])
    along = (target - source) / np.hypot(*(target - source))
    start = source + 1.35 * radius * along
    stop = target - 1.35 * radius * along

    part = (time - flight.sent) / (flight.ended - flight.sent)
    reach = 1.0
    alpha = 1.0
    if not flight.arrives:
        reach = 0.8
        alpha = 1 - part**2
    # Beside the line, so that a message and its answer do not cover each other
    aside = along[::-1] * (1, -1) * radius * 0.24
    x, y = start + (stop - start) * part * reach + aside

    shape = "circle,pad=0.25"
    if len(flight.text) > 1:
        shape = "round,pad=0.3,rounding_size=0.8"
    box = {
        "boxstyle": shape,
        "facecolor": KIND_COLOURS[flight.kind % len(KIND_COLOURS)],
        "edgecolor": WHITE,
        "alpha": alpha,
    }
    return axis.text(
        x,
        y,
        flight.text or " ",
        size=50 * radius,
        color=WHITE,
        weight="bold",
        bbox=box,
        alpha=alpha,
        ha="center",
        va="center",
    )
