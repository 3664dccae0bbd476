// The player: shows the state after any step of `trial`, a `Playback`, and plays the steps in turn.
const read = (rows, ...names) =>
  rows.map(row => Object.fromEntries(names.map((name, place) => [name, row[place]])));
const steps = read(
    trial.steps,
    "node",
    "time",
    "text",
    "leader",
    "term",
    "state",
    "changes",
    "mark",
    "critical",
  ),
  last = steps.length;
const flights = read(
  trial.flights,
  "source",
  "target",
  "sent",
  "ended",
  "kind",
  "text",
  "counts",
  "arrives",
);
const timers = read(trial.timers, "node", "name", "begin", "end", "since", "due"),
  cuts = read(trial.cuts, "begin", "end", "links"),
  path = read(trial.path, "source", "target", "sent", "until");
const leaderships = read(trial.leaderships, "step", "leaders", "stale", "name", "text"),
  leadership = step => leaderships.findLast(it => it.step <= step);

// what each step changes: [name, before, after]; variables that never change are not shown
const known = ids.map(() => ({})),
  varies = new Set(),
  repeated = steps.some(({ term }) => term > 1);
for (const step of steps) {
  const mine = known[step.node] ?? {};
  step.news = Object.entries(step.changes ?? {})
    .filter(([name, value]) => name in mine && mine[name] !== value)
    .map(([name, value]) => [name, mine[name], value]);
  for (const [name] of step.news) varies.add(name);
  Object.assign(mine, step.changes);
}

const bundles = draw(stage, "g"),
  waits = draw(stage, "g", { id: "wait" });
let chosen = -1;

function stand(step) {
  // how each node stands after so many steps
  const now = ids.map(() => ({ leader: null, term: 0, state: "", facts: {} }));
  for (const position of trial.dead) now[position].state = "down";
  for (const { node, leader, term, state, changes } of steps.slice(0, step)) {
    if (node >= 0)
      now[node] = {
        leader,
        term,
        state,
        facts: changes && state !== "down" ? { ...now[node].facts, ...changes } : {},
      };
  }
  const { leaders, stale } = leadership(step);
  ids.forEach((id, position) => {
    const it = now[position];
    it.stale = stale.includes(id) && it.state !== "down";
    if (leaders.includes(id)) it.leader = id;
    else it.believes = it.leader === id;
  });
  return now;
}

function showNodes(step, now) {
  const waiting = new Set(
    timers.filter(({ begin, end }) => begin <= step && step < end).map(({ node }) => node),
  );
  const acting = steps[step - 1]?.node ?? -1,
    fresh = new Set(steps[step - 1]?.news.map(([name]) => name));
  nodes.forEach((node, position) => {
    const it = now[position];
    pose(position, it);
    node.facts.replaceChildren();
    node.clock = null;
    set(node.facts, { class: `facts ${it.state}` });
    const central = crowd && position === (chosen >= 0 ? chosen : acting);
    if (!lines && !central) return;
    const told = [
      ["role", role(it, node.id)],
      ["role", it.state === "paused" ? "is paused" : ""],
      ["term", repeated && it.term && !it.stale ? `election ${it.term}` : ""],
      ["timer", waiting.has(position) ? "waits" : ""],
    ].filter(([, text]) => text);
    if (position === acting && steps[step - 1].mark === "swallowed")
      told.unshift(["gone", "ignores it"]);
    if (position === acting && steps[step - 1].mark === "wrong")
      told.unshift(["gone", "WRONG: two leaders"]);
    if (central) told.unshift(["role", `node ${node.id}`]);
    for (const [name, value] of Object.entries(it.facts))
      if (varies.has(name))
        told.push([position === acting && fresh.has(name) ? "new" : "", value, name]);
    describe(position, told, central);
  });
  halo.setAttribute("visibility", acting >= 0 ? "visible" : "hidden");
  if (acting >= 0) set(halo, { cx: nodes[acting].x, cy: nodes[acting].y });
}

function showLinks(step, now) {
  const used = new Set(),
    cut = new Map(),
    line = (link, look) => {
      const along = way(Math.floor(link / n), link % n);
      draw(links, "path", { d: `M${along(0)}L${along(1)}`, ...look });
    };
  for (const { begin, end, links: those } of cuts)
    if (begin <= step && step <= end)
      for (const [a, b] of those)
        if (step < end || !cut.has(a * n + b)) cut.set(a * n + b, step === end ? "healed" : "cut");
  for (const { source, target, sent } of flights) {
    if (sent > step) break;
    if (now[source].state !== "down" && now[target].state !== "down") used.add(source * n + target);
  }
  links.replaceChildren();
  for (const link of used.size > 4 * n && crowd ? [] : used)
    if (!cut.has(link)) line(link, { class: "link" });
  for (const [link, look] of cut.size > 100 ? [] : cut) line(link, { class: look });
  for (const { source, target, sent, until } of path)
    if (sent <= step && step < until && !cut.has(source * n + target))
      line(source * n + target, { class: "critical" });
}

function rearranged() {
  for (const { group } of flying.values()) group.remove();
  flying.clear();
  shown = -1;
  render();
}

// -- the messages ------------------------------------------------------------------------------------------------------

const flying = new Map();

function launched(flight) {
  return crowd ? Math.max(flight.sent, flight.ended - 1) : flight.sent;
}

function showFlights(time) {
  for (const flight of flights) {
    const here = launched(flight) <= time && time < flight.ended,
      shown = flying.get(flight);
    if (here && !shown) flying.set(flight, launch(flight));
    if (!here && shown) {
      shown.group.remove();
      flying.delete(flight);
    }
  }
  for (const [flight, { group, along }] of flying) {
    const part = (time - launched(flight)) / (flight.ended - launched(flight));
    group.setAttribute("transform", `translate(${along(flight.arrives ? part : part * 0.8)})`);
    if (!flight.arrives) group.setAttribute("opacity", 1 - part * part);
  }
}

function launch({ source, target, kind, text }) {
  const group = draw(above, "g", { class: "flight" });
  capsule(group, kind, text, Math.max(9, radius * (text ? 0.74 : 0.5)));
  return { group, along: way(source, target) };
}

function showBundles(step) {
  // many nodes: all that one has sent and that is still on its way, by kind
  bundles.replaceChildren();
  const waiting = new Map();
  for (const flight of crowd ? flights : []) {
    if (flight.sent > step) break;
    const key = flight.source * 100 + flight.kind;
    if (step < launched(flight)) waiting.set(key, (waiting.get(key) ?? 0) + 1);
  }
  const at = new Map();
  for (const [key, count] of waiting) {
    const source = Math.floor(key / 100),
      { x, y } = nodes[source],
      length = Math.hypot(width / 2 - x, height / 2 - y),
      far = (at.get(source) ?? radius + 14) / length;
    const group = draw(bundles, "g", {
      class: "bundle",
      transform: `translate(${x + (width / 2 - x) * far} ${y + (height / 2 - y) * far})`,
    });
    at.set(source, far * length + capsule(group, key % 100, `×${count}`, 15));
  }
}

// -- time --------------------------------------------------------------------------------------------------------------

function clock(time) {
  // in ms of the trial
  const step = Math.floor(time),
    before = steps[Math.max(0, step - 1)].time;
  return before + (time - step) * ((steps[step]?.time ?? before) - before) * (step > 0);
}

const ms = value => `${value < 10 ? value.toFixed(1) : Math.round(value)} ms`;

function showTimers(time) {
  const now = clock(time),
    next = new Map(),
    wait = steps[Math.ceil(time) - 1];
  for (const timer of timers) {
    if (timer.begin > time) break;
    if (time < timer.end && !(next.get(timer.node)?.due < timer.due)) next.set(timer.node, timer);
  }
  nodes.forEach(({ ring, clock }, position) => {
    const timer = next.get(position),
      left = timer ? Math.max(0, timer.due - now) : 0,
      round = 2 * Math.PI * (radius + 4);
    set(ring, {
      visibility: timer ? "visible" : "hidden",
      "stroke-dasharray": timer
        ? `${round * Math.min(1, left / (timer.due - timer.since))} ${round}`
        : "",
    });
    if (clock) write(clock, timer ? `waits ${ms(left)}` : "");
  });
  const waiting = wait?.mark === "wait" && Math.ceil(time) !== 0;
  waits.replaceChildren();
  if (waiting) {
    draw(
      waits,
      "text",
      { class: "mid", x: width / 2, y: height / 2 },
      `${ms(now - steps[Math.ceil(time) - 2].time)}`,
    );
    draw(
      waits,
      "text",
      { class: "mid why", x: width / 2, y: height / 2 + 1.7 * letter },
      wait.text.split(": ")[1],
    );
  }
}

// -- what is said ------------------------------------------------------------------------------------------------------

const log = $("ol"),
  LOOKS = { "split brain": "alarm", "stale leader": "warning" };
// The layout of thousands of entries takes seconds, so earlier ones are in blocks that the browser lays out only when they come into view
const BLOCK = 250,
  blocks = [];
let told = 0, // how many steps the log has
  packed = 0; // how many blocks it begins with

function tell(step) {
  const { node, time, text, state, news, mark } = steps[step],
    { leaders, stale } = leadership(step + 1),
    leads = leaders.includes(ids[node]) && !stale.includes(ids[node]),
    item = document.createElement("li"),
    when = document.createElement("time");
  const who = document.createElement(node < 0 ? "span" : "b"),
    what = document.createElement("span");
  when.textContent =
    step === last - 1
      ? ""
      : (Math.abs(time) < 100 ? String(+time.toPrecision(3)) : time.toFixed(1)).replace("-", "−");
  who.textContent = mark === "wait" ? "⋯" : (ids[node] ?? "");
  for (const [place, part] of text.split(/(\([^()]*(?:\([^()]*\)[^()]*)*\))/).entries())
    what.append(
      place % 2 ? Object.assign(document.createElement("i"), { textContent: part }) : part,
    );
  if (mark === "swallowed")
    what.append(Object.assign(document.createElement("em"), { textContent: "ignored" }));
  item.append(when, who, what);
  if (news.length) {
    const more = document.createElement("small");
    for (const [name, before, after] of news)
      more.append(
        Object.assign(document.createElement("i"), {
          textContent: `${more.childNodes.length ? " · " : ""}${name} ${before} → `,
        }),
        after,
      );
    item.append(more);
  }
  item.className = step === last - 1 ? "end" : mark || state || (leads ? "leads" : "");
  item.classList.toggle("critical", steps[step].critical);
  item.addEventListener("click", () => seek(step + 1));
  return item;
}

function block(place) {
  if (!blocks[place]) {
    blocks[place] = document.createElement("div");
    for (let step = place * BLOCK; step < (place + 1) * BLOCK; step++)
      blocks[place].append(tell(step));
  }
  return blocks[place];
}

function showLog(step) {
  const earlier = Math.max(0, Math.floor(step / BLOCK) - 1);
  if (earlier !== packed) {
    log.replaceChildren(...Array.from({ length: earlier }, (_, place) => block(place)));
    packed = earlier;
    told = earlier * BLOCK;
  }
  for (; told > step; told--) log.lastChild.remove();
  for (; told < step; told++) log.append(tell(told));
  // To the end, but no further than the beginning of the current entry
  log.scrollTop = log.lastChild?.offsetTop ?? 0;
}

function show(step) {
  const now = stand(step),
    { name, text } = leadership(step),
    notes = [];
  showNodes(step, now);
  showLinks(step, now);
  showBundles(step);
  if (step < setup) notes.push(["set-up: its messages do not count"]);
  if (cuts.some(({ begin, end }) => begin <= step && step < end))
    notes.push(["network partition"]);
  if (text) notes.push([text, LOOKS[name ?? "stale leader"]]);
  if (steps.slice(0, step).some(({ changes }) => changes === null))
    notes.push(["not all variables are known"]);
  $("#notes").replaceChildren(
    ...notes.map(([text, name = ""]) =>
      Object.assign(document.createElement("span"), { textContent: text, className: name }),
    ),
  );
  const counted = flights.filter(({ sent, counts }) => counts && sent <= step);
  for (const entry of document.querySelectorAll("#kinds [data-kind]"))
    entry.lastChild.textContent = counted.filter(({ kind }) => kind === +entry.dataset.kind).length;
  $("#count").textContent = `${counted.length} of ${flights.filter(({ counts }) => counts).length}`;
  $("#at").value = step;
  $("#at").setAttribute("aria-valuetext", steps[step - 1]?.text ?? "start");
  showLog(step);
}

// -- playing -----------------------------------------------------------------------------------------------------------

const still = matchMedia("(prefers-reduced-motion: reduce)");
let time = trial.opening,
  goal = time,
  shown = -1,
  before = 0;

function tick(moment) {
  const pace = steps[Math.floor(time)]?.mark === "wait" ? 0.35 : 1; // a wait takes longer
  time = Math.min(
    goal,
    Math.floor(time) + 1,
    time + Math.min(0.1, (moment - before) / 1000) * $("#speed").value * pace,
  );
  before = moment;
  render();
  if (time < goal) requestAnimationFrame(tick);
}

function render() {
  const step = Math.floor(time);
  if (step !== shown) show((shown = step));
  showFlights(still.matches ? step : time);
  showTimers(still.matches ? step : time);
  $("#play path").setAttribute(
    "d",
    goal > Math.ceil(time) ? "M4 3h4v14H4zM12 3h4v14h-4z" : "M5 2v16l12-8z",
  );
}

function go(to) {
  // on, at the chosen speed
  const rests = time >= goal;
  goal = Math.min(last, to);
  if (rests && time < goal)
    requestAnimationFrame(moment => {
      before = moment;
      tick(moment);
    });
}

function seek(to) {
  // at once
  time = goal = Math.max(0, Math.min(last, to));
  render();
}

function next() {
  // a second press does not wait until the first step has been shown
  if (time < goal && goal - time <= 1) {
    time = goal;
    goal = Math.min(last, goal + 1); // which the frame that is due sees
  } else go(Math.floor(time) + 1);
}

addEventListener("beforeprint", () => {
  if (time <= trial.opening) seek(last);
}); // paper shows all that happened

const actions = {
  start: () => seek(0),
  back: () => seek(Math.ceil(time) - 1),
  next,
  end: () => seek(last),
  play: () => {
    if (goal > Math.ceil(time)) goal = Math.ceil(time);
    else {
      if (time === last) seek(trial.opening);
      go(last);
    }
  },
};
const keys = { Home: "start", End: "end", ArrowLeft: "back", ArrowRight: "next", " ": "play" };
for (const button of document.querySelectorAll("#keys button"))
  button.addEventListener("click", actions[button.id]);
for (const [name, places] of Object.entries(trial.jumps)) {
  const button = Object.assign(document.createElement("button"), { textContent: name });
  button.addEventListener("click", () =>
    seek(places.find(step => step > Math.floor(time)) ?? places[0]),
  );
  $("#jumps").append(button);
}
$("#jumps span").hidden = !Object.keys(trial.jumps).length;
$("#at").addEventListener("input", event => seek(+event.target.value));
nodes.forEach(({ group }, position) =>
  group.addEventListener("click", () => {
    chosen = chosen === position ? -1 : position;
    shown = -1;
    render();
  }),
);
addEventListener("keydown", event => {
  const native = event.target.tagName === "SELECT";
  if (native || !keys[event.key] || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  actions[keys[event.key]]();
});

// -- the trial ---------------------------------------------------------------------------------------------------------

document.title = $("h1").textContent = trial.title;
$("#what").textContent = trial.subtitle;
$("#side p").textContent = steps.some(step => step.critical)
  ? `${trial.clock} · bold: the critical path`
  : trial.clock;
for (const [kind, name] of trial.kinds.entries()) {
  if (!flights.some(flight => flight.kind === kind && flight.counts)) continue;
  const entry = document.createElement("span"),
    dot = document.createElement("i");
  entry.dataset.kind = kind;
  dot.style.background = colour(kind);
  entry.append(dot, `${name} `, document.createElement("b"));
  $("#kinds").append(entry);
}
function addMark(step, className) {
  const style = `left: ${(100 * step) / last}%`;
  $("#marks").append(Object.assign(document.createElement("i"), { className, style }));
}
const states = new Map();
steps.forEach(({ node, state }, place) => {
  if (state !== (states.get(node) ?? "")) addMark(place + 1, state || "back");
  states.set(node, state);
});
for (const step of [...(trial.jumps.partition ?? []), ...(trial.jumps.heal ?? [])])
  addMark(step, "");
leaderships.forEach(({ step, leaders }, place) => {
  if (leaders.some(id => !leaderships[place - 1].leaders.includes(id))) addMark(step, "leads");
});
$("#at").max = last;
$("#speed").value =
  [...$("#speed").options]
    .map(({ value }) => value)
    .find(value => value >= 1 && (last - trial.opening) / value < 150) ?? 50;
arrange();
