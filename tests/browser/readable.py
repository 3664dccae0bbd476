"""What a program can see of whether people can read a page: small, faint, cut off and overlapping texts.

By default only texts on the screen count, and none that a reader scrolls to inside of a table or a bar.
"""

from typing import Any

FIND = """([least, wholePage]) => {
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const paint = (colours, filter = "none") => {  // one over the other
    canvas.filter = filter;
    canvas.clearRect(0, 0, 1, 1);
    for (const colour of colours) { canvas.fillStyle = colour; canvas.fillRect(0, 0, 1, 1); }
    return [...canvas.getImageData(0, 0, 1, 1).data.slice(0, 3)].map(part => part / 255)
      .map(part => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4)
      .reduce((sum, part, place) => sum + part * [0.2126, 0.7152, 0.0722][place], 0);
  };
  const seen = (element, box) => {  // not scrolled out of sight
    for (let at = element; at && at !== document.documentElement; at = at.parentElement) {
      if (at === document.body || getComputedStyle(at).overflowY === "visible") continue;
      const pane = at.getBoundingClientRect();
      if (box.top + box.height / 2 < pane.top || box.bottom - box.height / 2 > pane.bottom) return false;
    }
    return true;
  };
  const found = [], texts = [];
  const walk = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walk.nextNode()) {
    const text = walk.currentNode.data.trim(), element = walk.currentNode.parentElement;
    if (!text || element.closest("script, style, title, option, .bar, [aria-hidden=true]")) continue;
    const scrolls = element.closest(".wide");
    if (scrolls && !(wholePage && element.closest(".results"))) continue;
    if (!element.checkVisibility({ opacityProperty: true, visibilityProperty: true })) continue;
    const range = document.createRange();
    range.selectNodeContents(walk.currentNode);
    const box = range.getBoundingClientRect();
    if (!box.width || !wholePage && (box.bottom < 0 || box.top > innerHeight) || !seen(element, box)) continue;
    const look = getComputedStyle(element), drawn = element.closest("svg");
    const matrix = drawn ? element.getScreenCTM() : { a: 1, b: 0 };
    const size = parseFloat(look.fontSize) * Math.hypot(matrix.a, matrix.b);
    if (size < least - 0.05) found.push(`small, ${size.toFixed(1)} px: ${text}`);
    const frames = scrolls ? [] : [{ left: 0, right: innerWidth }];
    if (element.closest(".panel")) frames.push(drawn.getBoundingClientRect());
    if (frames.some(frame => box.right > frame.right + 1 || box.left < frame.left - 1)) found.push(`cut off: ${text}`);
    if (!drawn) {
      const below = [];
      for (let at = element; at; at = at.parentElement) below.unshift(getComputedStyle(at).backgroundColor);
      const [one, other] = [paint(["white", ...below]), paint(["white", ...below, look.color])].sort((a, b) => b - a);
      const contrast = (one + 0.05) / (other + 0.05);
      if (contrast < (size >= 24 || size >= 18.6 && look.fontWeight >= 700 ? 3 : 4.5))
        found.push(`faint, ${contrast.toFixed(1)} to 1: ${text}`);
    } else if (element.closest(".panel [data-a]")) {  // a label has the colour of its curve, and the limit of graphics
      const ink = paint([look.fill], getComputedStyle(element.closest("[data-a]")).filter);
      const paper = paint([getComputedStyle(document.body).backgroundColor]);
      const contrast = (Math.max(ink, paper) + 0.05) / (Math.min(ink, paper) + 0.05);
      if (contrast < 3) found.push(`faint, ${contrast.toFixed(1)} to 1: ${text}`);
    }
    for (const part of range.getClientRects()) if (seen(element, part)) texts.push([text, part.toJSON(), element]);
  }
  texts.forEach(([text, box, element], place) => texts.slice(place + 1).forEach(([other, there, owner]) => {
    const wide = Math.min(box.right, there.right) - Math.max(box.left, there.left);
    const high = Math.min(box.bottom, there.bottom) - Math.max(box.top, there.top);
    // The box of a line is higher than its letters
    if (element !== owner && wide > 1 && high > 0.4 * Math.min(box.height, there.height))
      found.push(`overlap: ${text} / ${other}`);
  }));
  return found;
}"""


def find_unreadable(page: Any, least: float, whole_page: bool = False) -> list[str]:
    """What people cannot read on the screen of a page, on which texts have at `least` so many pixels.

    `whole_page` adds the texts above and below the screen, and those in the tables of results.
    """
    return list(page.evaluate(FIND, [least, whole_page]))


BROKEN_WORDS = """() => {
  const found = new Set(), range = document.createRange();
  const walk = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walk.nextNode()) {
    const node = walk.currentNode;
    if (node.parentElement.closest("script, style, svg, code") || !node.parentElement.checkVisibility()) continue;
    for (const word of node.data.matchAll(/\\p{L}{2,}/gu)) {
      range.setStart(node, word.index);
      range.setEnd(node, word.index + word[0].length);
      if (new Set([...range.getClientRects()].map(box => box.top)).size > 1) found.add(word[0]);
    }
  }
  return [...found];
}"""


def find_broken_words(page: Any) -> list[str]:
    """The words that begin on one line and end on the next, except in commands."""
    return list(page.evaluate(BROKEN_WORDS))


SMALL = """least => [...document.querySelectorAll("a, button, select, summary, label:has(input)")]
  .filter(element => element.checkVisibility({ visibilityProperty: true }) && !element.closest("p, li, td"))
  .map(element => [element.textContent.trim().slice(0, 20), element.getBoundingClientRect()])
  .filter(([, box]) => Math.round(box.height) < least)
  .map(([text, box]) => `${box.height.toFixed(0)} px high: ${text}`)"""


def find_small_targets(page: Any, least: float = 44) -> list[str]:
    """What a finger misses: buttons and links that are lower than `least` pixels, unless they stand in a sentence."""
    return list(page.evaluate(SMALL, least))


def watch_alert(page: Any) -> None:
    """Collect in the page's `alerts` each text that a screen reader would announce as an alert."""
    page.evaluate("""() => {
      const over = document.querySelector("[role=alert]");
      window.alerts = [];
      new MutationObserver(() => alerts.push(over.textContent)).observe(over, { childList: true });
    }""")
