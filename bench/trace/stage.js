// What the player and the live page share: nodes in a circle, the links between them, and messages.
// A page declares `ids` and `largest` (the radius of a node, in letters) before, and afterwards `rearranged()`, which draws what it shows again.
const $ = selector => document.querySelector(selector),
  n = ids.length,
  crowd = n > 10; // then few texts stand beside the nodes
const colours = ["#0067a5", "#c04a00", "#007a5a", "#9c3f78", "#7a5c00", "#4b6478", "#7a4b3a"],
  colour = kind => colours[kind % colours.length];

function draw(parent, name, attributes = {}, text = "") {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  set(element, attributes);
  element.textContent = text;
  return parent.appendChild(element);
}

function set(element, attributes) {
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
}

// -- the nodes ---------------------------------------------------------------------------------------------------------

const stage = $("#stage"),
  links = draw(stage, "g"),
  halo = draw(stage, "circle", { id: "halo", visibility: "hidden" }),
  place = new Map(ids.map((id, position) => [id, position]));
const nodes = ids.map(id => {
  const group = draw(stage, "g"),
    disc = draw(group, "circle", { "stroke-width": 1.5 }),
    ring = draw(group, "circle", { class: "ring", visibility: "hidden" });
  const needle = draw(group, "path", { class: "needle" }),
    crown = draw(group, "path", {
      class: "crown",
      d: "M-10 0L-12 -11L-5 -6L0 -14L5 -6L12 -11L10 0z",
    });
  return {
    id,
    group,
    disc,
    ring,
    needle,
    crown,
    name: draw(group, "text", { class: "id mid", dy: "0.35em" }, id),
    facts: draw(stage, "g", { class: "facts" }),
  };
});
const above = draw(stage, "g");
let radius = 20,
  lines = 0,
  width = 0,
  height = 0,
  letter = 12;

function arrange() {
  // in pixels, so that letters are never too small
  ({ clientWidth: width, clientHeight: height } = stage);
  letter = Math.max(12, Math.min(height / 38, width / 52)); // people in the last row can read a fiftieth of the screen
  stage.style.setProperty("--letter", `${letter}px`);
  set(stage, { viewBox: `0 0 ${width} ${height}` });
  const beside = crowd ? 22 : Math.min(12.5 * letter, width * 0.25),
    most = Math.min(largest * letter, height / 8, width / 17);
  const down = Math.max(30, height / 2 - 1.55 * most - 2),
    across = Math.max(30, Math.min(width / 2 - most - beside, down * 1.6));
  ids.forEach((_, position) => {
    const angle = (2 * Math.PI * position) / n;
    Object.assign(nodes[position], {
      x: width / 2 + across * Math.sin(angle),
      y: height / 2 + 5 - down * Math.cos(angle),
      side: Math.sin(angle) > 0.01 || position === 0 ? 1 : -1,
    });
  });
  const apart = Math.min(
    ...nodes.map(({ x, y }, position) =>
      n < 2 ? 99 : Math.hypot(x - nodes[(position + 1) % n].x, y - nodes[(position + 1) % n].y),
    ),
  );
  radius = Math.min(most, 0.36 * apart);
  const gaps = [1, -1].flatMap(side =>
    nodes
      .filter(node => node.side === side)
      .map(({ y }) => y)
      .sort((a, b) => a - b)
      .map((y, place, all) => (place ? y - all[place - 1] : height)),
  );
  lines = crowd ? 0 : Math.max(1, Math.floor((Math.min(...gaps) - 6) / (1.125 * letter)));
  for (const { x, y, group, disc, ring, crown, name, id } of nodes) {
    set(group, { transform: `translate(${x} ${y})` });
    set(disc, { r: radius });
    set(ring, { r: radius + 4, transform: "rotate(-90)" });
    set(crown, { transform: `translate(0 ${-radius - 1}) scale(${radius / 27})` });
    name.style.fontSize = `${radius * (String(id).length > 2 ? 0.65 : 0.85)}px`;
  }
  set(halo, { r: radius + 8 });
  rearranged();
}

function way(source, target) {
  const a = nodes[source],
    b = nodes[target],
    length = Math.hypot(b.x - a.x, b.y - a.y) || 1,
    u = (b.x - a.x) / length,
    v = (b.y - a.y) / length;
  const rim = radius * 1.35,
    side = radius * 0.24; // who goes the other way passes on the other side
  const from = [a.x + u * rim - v * side, a.y + v * rim + u * side],
    to = [b.x - u * rim - v * side, b.y - v * rim + u * side];
  return part => [from[0] + part * (to[0] - from[0]), from[1] + part * (to[1] - from[1])];
}

function role({ leader, state, term, stale, believes }, id) {
  if (state === "down") return "is down";
  if (stale) return term ? `stale leader, term ${term}` : "stale leader";
  if (believes) return "thinks it leads"; // but does not act, as while it is paused
  return leader === id
    ? "leads"
    : leader
      ? `follows ${leader}`
      : leader === 0
        ? "does not lead"
        : "";
}

function pose(position, { leader, state, stale, believes }) {
  // the look of a node: whom it follows, and whether it runs
  const node = nodes[position],
    leads = leader === node.id && state !== "down" && !believes,
    follows = place.has(leader) && leader !== node.id && state !== "down";
  const office = stale ? "stale" : leads ? "leads" : "";
  set(node.group, { class: `node ${state} ${office} ${follows ? "follows" : ""}` });
  if (!follows) return;
  const its = nodes[place.get(leader)],
    r = radius;
  set(node.needle, {
    d: `M${r + 1} ${-r / 5}L${r * 1.3 + 1} 0L${r + 1} ${r / 5}z`,
    transform: `rotate(${(Math.atan2(its.y - node.y, its.x - node.x) * 180) / Math.PI})`,
  });
}

// -- the texts beside the nodes ----------------------------------------------------------------------------------------

function findSpace(node) {
  // where its lines may stand: inside the stage, and clear of the other nodes, their crowns and their lines
  const x = node.x + node.side * (radius + 10),
    wide = (node.side > 0 ? width - x : x) - 1;
  let top = 2,
    bottom = height - 3;
  for (const other of nodes) {
    if (other === node || other.side !== node.side) continue;
    const between = (node.y + other.y) / 2,
      inColumn = node.side * (other.x - x) > -radius - 6;
    if (other.y < node.y) top = Math.max(top, between, inColumn ? other.y + radius + 6 : 0);
    else bottom = Math.min(bottom, between, inColumn ? other.y - 1.55 * radius - 3 : height);
  }
  return { x, y: node.y, side: node.side, wide, top, bottom };
}

function write(text, value) {
  // the value of a line, shortened until the line fits
  const words = text.lastChild;
  words.data = value;
  for (let kept = value.length; kept > 0; ) {
    const excess = text.getComputedTextLength() / text.dataset.wide;
    if (excess <= 1) return;
    kept = Math.min(kept - 1, Math.ceil(kept / excess));
    words.data = `${value.slice(0, kept)}…`;
  }
}

function describe(position, told, central = false) {
  // the lines beside a node, or in the middle: [class, text, name]
  const node = nodes[position],
    high = 1.125 * letter,
    middle = { x: width / 2 - 5 * letter, y: height / 2, side: 1, wide: 14 * letter },
    { x, y, side, wide, top = 2, bottom = height - 3 } = central ? middle : findSpace(node);
  const most = Math.max(1, Math.min(lines || 12, Math.floor((bottom - top) / high))),
    left = [...told],
    texts = [];
  while (left.length && texts.length < most) {
    const [kind, value, name] = left.shift(),
      look = { class: kind, x, "text-anchor": side > 0 ? "start" : "end", "data-wide": wide },
      text = draw(node.facts, "text", look);
    if (name) draw(text, "tspan", { class: "name" }, `${name} `);
    text.append(value);
    // Words that are too long go on in the next line, while a variable is shortened
    const parts = value.match(/(.+), (.+)/) ?? value.match(/(.+) (.+)/);
    if (!name && parts && text.getComputedTextLength() > wide) {
      text.remove();
      left.unshift([kind, parts[1]], [kind, parts[2]]);
      continue;
    }
    write(text, value);
    // If not even its name fits, a variable is left out
    if (name && text.getComputedTextLength() > wide) text.remove();
    else texts.push(text);
    if (kind === "timer") node.clock = text;
  }
  const first = Math.max(top, Math.min(bottom - texts.length * high, y - (texts.length * high) / 2));
  texts.forEach((text, place) => set(text, { y: first + (place + 0.8) * high }));
}

function capsule(parent, kind, text, high) {
  const size = high * 0.72,
    wide = Math.max(high, text.length * size * 0.6 + high * 0.5);
  draw(parent, "rect", {
    x: -wide / 2,
    y: -high / 2,
    width: wide,
    height: high,
    rx: high / 2,
    fill: colour(kind),
  });
  draw(parent, "text", { dy: "0.35em" }, text).style.fontSize = `${size}px`;
  return wide;
}

new ResizeObserver(arrange).observe(stage);
