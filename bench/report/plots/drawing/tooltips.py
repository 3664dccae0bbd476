"""Give the points of a panel tooltips that belong to the point under the pointer."""

import math
from collections import defaultdict
from collections.abc import Iterable

import numpy as np
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.collections import CircleCollection
from matplotlib.transforms import IdentityTransform, Transform

from bench._support.shared_paths import share_text

MAX_RADIUS = 7  # points; of the area in which the pointer shows a tooltip
MIN_DISTANCE = 4  # points; closer markers overlap, and share their tooltips


class Tooltips(Artist):
    """The tooltips of a panel. How close its points are is only known once it is laid out."""

    zorder = 5

    def __init__(self, panel: Axes) -> None:
        super().__init__()
        self.panel = panel
        self.points: list[tuple[Transform, tuple[float, float], str]] = []
        self.set_in_layout(False)

    def draw(self, renderer: RendererBase) -> None:
        """Draw an invisible circle on each point, which reaches at most halfway to the next."""
        places = np.array([transform.transform(place) for transform, place, _ in self.points])
        point_size = renderer.points_to_pixels(1.0)
        # By radius, since the circles of one collection share their outline in an SVG
        circles = defaultdict[int, dict[tuple[float, ...], str]](dict)
        for place in places:
            distances = np.hypot(*(places - place).T) / point_size
            is_near = distances < MIN_DISTANCE
            radius = int(distances[~is_near].min(initial=2 * MAX_RADIUS) / 2)
            texts = [text for (_, _, text), near in zip(self.points, is_near, strict=True) if near]
            circles[radius][tuple(place)] = "\n".join(texts)
        for radius, own in circles.items():
            collection = CircleCollection(
                [math.pi * radius**2],
                offsets=list(own),
                offset_transform=IdentityTransform(),
                urls=list(own.values()),
                alpha=0,
                figure=self.figure,
            )
            collection.set_clip_box(self.panel.bbox)
            collection.draw(renderer)


def add_tooltips(
    axes: Axes,
    x: Iterable[float],
    y: Iterable[float],
    texts: Iterable[str],
    transform: Transform | None = None,
) -> None:
    """Give points a tooltip; `transform` is that of their markers, if those are shifted."""
    points = []
    for across, up, text in zip(x, y, texts, strict=True):
        if np.isfinite(across) and np.isfinite(up):
            points.append((transform or axes.transData, (across, up), share_text(text)))
    if not points:
        return
    tooltips = next((it for it in axes.artists if isinstance(it, Tooltips)), None)
    if tooltips is None:
        tooltips = Tooltips(axes)
        axes.add_artist(tooltips)
    tooltips.points += points
