// The live page: sends the viewer's requests, and shows each `LiveView` that the command streams.
const MINUTE = 60000,
  FLASH = 350, // ms that a message is shown if it arrives at once
  NOTICE = 4000; // ms that a notice is shown
const INKS = {
  "one leader": "var(--lead)",
  "stale leader": "var(--stale)",
  "no quorum": "var(--soft)",
  leaderless: "var(--ink)",
  "split brain": "var(--stop)",
};
const STATES = { down: "is down", paused: "is paused", apart: "is isolated" };
let isRunning = false; // whether the trial runs, and its views arrive
let view = null,
  ahead = 0; // the latest view, and how far this page's clock is ahead of its time

// -- what there is to choose -------------------------------------------------------------------------------------------

function offer(where, name, choices, chosen, change) {
  for (const [value, text] of choices) {
    const label = document.createElement("label"),
      input = document.createElement("input"),
      span = document.createElement("span");
    Object.assign(input, { type: "radio", name, value, checked: value === chosen });
    input.addEventListener("change", () => change(value));
    span.textContent = text;
    label.append(input, span);
    $(where).append(label);
  }
}

let tool = "crash";
offer(
  "#tool .choice",
  "tool",
  [
    ["crash", "crash it"],
    ["pause", "pause it"],
    ["cut", "isolate it"],
  ].filter(([value]) => possible.includes(value)),
  tool,
  value => {
    tool = value;
  },
);
offer(
  "#pace .choice",
  "pace",
  [
    ["real", "real time"],
    ["slow", "slow motion"],
  ].filter(([value]) => paces.includes(value)),
  "real",
  value => request({ what: value }),
);
$("#pace").hidden = paces.length < 2;
$("#halves").hidden = !possible.includes("halves");

async function request(what) {
  const answer = await fetch("wish", { method: "POST", body: JSON.stringify(what) }).catch(
    () => null,
  );
  if (answer) showNotice(await answer.text());
}

let noticeTimer;

function showNotice(text) {
  Object.assign($("#notice"), { textContent: text, hidden: !text });
  clearTimeout(noticeTimer);
  if (text) noticeTimer = setTimeout(showNotice, NOTICE, "");
}

function touch(position) {
  if (isRunning) request({ what: view.nodes[position].state ? "back" : tool, node: position });
}

const actions = {
  kill: () => request({ what: "crash" }),
  halves: () => request({ what: "halves" }),
  back: () => request({ what: "back" }),
  again: () => request({ what: view.pace }),
};
for (const button of document.querySelectorAll("#acts button"))
  button.addEventListener("click", actions[button.id]);
nodes.forEach(({ group, disc, id }, position) => {
  disc.classList.add("disc");
  set(group, { role: "button", tabindex: 0 });
  group.addEventListener("click", () => touch(position));
  group.addEventListener("keydown", event => {
    if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      touch(position);
    }
  });
});
// The second click of a double click would undo the first, or strike again
addEventListener(
  "click",
  event => {
    if (event.detail > 1 && event.target.closest(".node, button")) event.stopPropagation();
  },
  { capture: true },
);
addEventListener("keydown", event => {
  if (event.ctrlKey || event.altKey || event.metaKey || event.repeat) return;
  const button = [...document.querySelectorAll("#acts button:not([hidden])")].find(
    ({ title }) => title.toLowerCase() === event.key.toLowerCase(),
  );
  if (button) button.click();
  else if (place.has(+event.key)) touch(place.get(+event.key));
});

// -- what happens ------------------------------------------------------------------------------------------------------

const views = new EventSource("views");
views.addEventListener("message", ({ data }) => {
  receive(JSON.parse(data));
});
views.addEventListener("error", disconnect);
let watchdog; // a connection may also fall silent without an error

function disconnect() {
  showConnection(false, NO_CONNECTION);
  rearranged();
}

function showConnection(isConnected, error) {
  isRunning = isConnected && !error;
  showAlert(error);
  document.body.classList.toggle("stopped", !isRunning);
  for (const button of document.querySelectorAll("#acts button"))
    button.disabled = button.id === "again" ? !isConnected : !isRunning;
  $("#pace").disabled = !isConnected;
  $("#acts a").hidden = !isConnected;
  showClock();
  strip();
}

function receive(news) {
  view = read(news);
  ahead = performance.now() - view.now;
  clearTimeout(watchdog);
  if (view.is_last) views.close();
  else watchdog = setTimeout(disconnect, 3 * 1000 * keepalive);
  showConnection(!view.is_last, view.error);
  for (const input of document.querySelectorAll("#pace input"))
    input.checked = input.value === view.pace;
  for (const message of view.sent.slice(-150)) launch(message);
  rearranged();
  list();
  animate();
}

function read(news) {
  news.nodes = news.nodes.map(([leader, term, state, stale, believes]) => ({
    leader,
    term,
    state,
    stale,
    believes,
  }));
  news.sent = news.sent.map(([source, target, kind, text, time, lost]) => ({
    source,
    target,
    kind,
    text,
    time,
    lost,
  }));
  return news;
}

function rearranged() {
  if (!view || !width) return;
  nodes.forEach((node, position) => {
    const it = isRunning ? view.nodes[position] : { state: view.nodes[position].state };
    pose(position, it);
    set(node.group, { "aria-label": `node ${node.id} ${STATES[it.state] ?? role(it, node.id)}` });
    node.facts.replaceChildren();
    set(node.facts, { class: `facts ${it.state}` });
    // The term has a line of its own, since a phone has no room for it beside the role
    if (lines)
      describe(
        position,
        [
          ["role", it.state === "down" ? "" : role({ ...it, term: 0 }, node.id)],
          ["gone", STATES[it.state] ?? ""],
          ["term", it.term > (it.stale ? 0 : 1) ? `term ${it.term}` : ""],
        ].filter(([, text]) => text),
      );
  });
  links.replaceChildren();
  if (service) return linkToService();
  const cut = new Set(view.cuts.map(([a, b]) => a * n + b));
  for (const [a, b] of view.links)
    draw(links, "path", {
      d: `M${nodes[a].x} ${nodes[a].y}L${nodes[b].x} ${nodes[b].y}`,
      class: cut.has(a * n + b) ? "cut" : "link",
    });
}

function linkToService() {
  // replicas do not talk to one another
  const x = width / 2,
    y = height / 2 + 5,
    wide = service.length * 0.8 * letter + 30,
    high = 3.3 * letter;
  nodes.forEach((node, position) => {
    const { state } = view.nodes[position];
    if (state !== "down")
      draw(links, "path", {
        d: `M${node.x} ${node.y}L${x} ${y}`,
        class: state === "apart" ? "cut" : "link",
      });
  });
  draw(links, "rect", {
    class: "service",
    x: x - wide / 2,
    y: y - high / 2,
    width: wide,
    height: high,
    rx: 6,
  });
  draw(links, "text", { class: "mid", x, y, dy: "0.35em" }, service).style.fontSize =
    `${1.3 * letter}px`;
}

// -- messages ----------------------------------------------------------------------------------------------------------

const flying = new Set(),
  still = matchMedia("(prefers-reduced-motion: reduce)");

function launch({ source, target, kind, text, time, lost }) {
  if (!width || still.matches || (crowd && flying.size > 200)) return; // without a width, nodes have no place yet
  const group = draw(above, "g", { class: "flight" });
  if (kind < 0) draw(group, "circle", { r: 3, class: "beat" });
  else capsule(group, kind, crowd ? "" : text, Math.max(9, radius * (text && !crowd ? 0.74 : 0.5)));
  if (kind >= 0 && view.pace === "slow" && !crowd && width > 500)
    draw(group, "text", { class: "kind", dy: -0.62 * radius }, kinds[kind]).style.setProperty(
      "fill",
      colour(kind),
      "important",
    );
  flying.add({
    group,
    source,
    target,
    from: time + ahead,
    lasts: view.pace === "slow" ? hop * 1000 : FLASH,
    lost,
  });
}

function fly(now) {
  for (const flight of flying) {
    const part = (now - flight.from) / flight.lasts;
    if (part >= 1) {
      flight.group.remove();
      flying.delete(flight);
      continue;
    }
    // In every frame, because resizing the window moves the nodes
    const along = way(flight.source, flight.target);
    flight.group.setAttribute(
      "transform",
      `translate(${along(Math.max(0, flight.lost ? part * 0.5 : part))})`,
    );
    if (flight.lost) flight.group.setAttribute("opacity", 1 - part * part);
  }
}

// -- time --------------------------------------------------------------------------------------------------------------

let moving = false;

function animate() {
  // only while something moves
  if (!moving) requestAnimationFrame(step);
  moving = true;
}

function step(now) {
  fly(now);
  showClock();
  moving = flying.size > 0 || $("#clock").classList.contains("counts");
  if (moving) requestAnimationFrame(step);
}

function trialTime() {
  // in ms; it stops at the last view, since nothing is known of the time after that
  return isRunning ? Math.max(view.now, performance.now() - ahead) : view.now;
}

function showClock() {
  // the clock: what the users of the leader notice
  const { state, clock, text } = isRunning
    ? view.headline
    : { state: "unknown", clock: "–", text: "The leader is unknown." };
  const counts = typeof clock === "number";
  document.body.dataset.state = state;
  $("#clock").classList.toggle("counts", counts);
  $("#clock").textContent = counts ? formatSeconds(clock + trialTime() - view.now) : clock;
  $("#who").textContent = text;
}

function formatSeconds(ms) {
  return `${(ms / 1000).toFixed(ms < 10000 ? 2 : 1)} s`;
}

function strip() {
  if (!view) return;
  const now = trialTime(),
    at = time => Math.max(0, Math.min(100, 100 * (1 - (now - time) / MINUTE)));
  const parts = view.strip.map(([from, name], place) => {
    const until = view.strip[place + 1]?.[0] ?? now;
    return `${INKS[name]} ${at(from)}%, ${INKS[name]} ${Math.max(at(until), at(from) + 0.15)}%`;
  });
  const first = view.strip.length ? at(view.strip[0][0]) : 100;
  $("#strip").style.backgroundImage =
    `linear-gradient(to right, transparent ${first}%, ${parts.join(", ")})`;
  $("#strip").replaceChildren(
    ...view.fault_log
      .slice(1)
      .filter(([, , , time]) => now - time < MINUTE)
      .map(([, what, , time]) =>
        Object.assign(document.createElement("i"), { title: what, style: `left: ${at(time)}%` }),
      ),
  );
}

function list() {
  $("ol").replaceChildren(
    ...view.fault_log
      .map(([clock, what, then]) => {
        const item = document.createElement("li"),
          when = document.createElement("time"),
          words = document.createElement("span"),
          strong = document.createElement("b");
        when.textContent = clock;
        strong.textContent = `${what}. `;
        strong.className = /^(Crashed|Paused|Isolated|Partitioned)/.test(what) ? "fault" : "";
        words.append(strong, then);
        item.append(when, words);
        return item;
      })
      .reverse(),
  );
}

for (const [name, ink] of Object.entries(INKS)) {
  const entry = document.createElement("span");
  entry.append(Object.assign(document.createElement("i"), { style: `background: ${ink}` }), name);
  $("#legend").lastChild.before(entry);
}
document.title = $("h1").textContent = `${page.title}, ${n} real processes`;
Object.assign($("#variant"), { textContent: page.variant, hidden: !page.variant });
setInterval(strip, 250);
