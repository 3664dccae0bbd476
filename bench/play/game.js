// The game's page. Python judges each position; this shows it, and takes the player's choices.
const SEARCH_AGAIN = 700; // ms after which the page asks what the search has found
const CHECK_AGAIN = 1500; // ms after which it asks whether the command still runs
const isFile = typeof page.scenes === "string"; // then it has all positions, and needs no command
const FAULTS = ["crash", "recover", "isolate", "loss", "twice"];
const scenes = new Map();
let taken = []; // the choices so far
let later = []; // those that were taken back
let scene = null;
let origin = null; // where the choices began
let hinted = false;
let isRevealed = false; // whether the player has been told that a level has no solution
let requests = 0; // how many positions the player has asked for
let first = 0; // how many of the choices were no choice: all nodes start

// -- positions ---------------------------------------------------------------------------------

async function unpack(text) {
  // all positions, if the page needs no server
  const bytes = Uint8Array.from(atob(text), letter => letter.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(stream).json();
}

async function load(number) {
  const known = scenes.get(number);
  if (known && !known.searching) return known;
  const answer = await fetch(number);
  if (!answer.ok) throw new Error(await answer.text());
  const found = await answer.json();
  scenes.set(number, found);
  return found;
}

function numberAfter(choices) {
  return choices.at(-1)?.to ?? 0;
}

function loadScenes(choices) {
  // the position after these choices, and the origin
  return Promise.all([choices, choices.slice(0, first)].map(some => load(numberAfter(some))));
}

async function goTo(choices, undone) {
  // Nothing changes until the position has arrived, and of several requests only the last counts
  const request = ++requests;
  try {
    const found = await loadScenes(choices);
    if (request !== requests) return;
    [scene, origin] = found;
  } catch (error) {
    if (request === requests) showFailure(error);
    return;
  }
  taken = choices;
  later = undone;
  hinted = false;
  $("#notice").hidden = true;
  writeAddress();
  show();
}

// The address leads a colleague to the same goal and position: #goal=two&STEPS
function writeAddress() {
  const steps = encodeURIComponent(taken.map(({ label }) => label).join(" "));
  history.replaceState(null, "", `#goal=${$("#goal").value}&${steps}`);
}

function readAddress() {
  // Unlike `decodeURIComponent`, this also reads an address that was cut off
  const parts = new URLSearchParams(location.hash.slice(1).replaceAll("+", "%2B"));
  const steps = [...parts.keys()].find(key => key !== "goal") ?? "";
  const goal = Object.hasOwn(page.goals, parts.get("goal")) ? parts.get("goal") : page.goal;
  return { goal, steps: steps.split(" ").filter(Boolean) };
}

async function take(choice) {
  await goTo([...taken, choice], later[0]?.label === choice.label ? later.slice(1) : []);
  keepFocus();
}

async function goBack(steps) {
  const left = Math.max(first, taken.length - steps);
  await goTo(taken.slice(0, left), [...taken.slice(left), ...later]);
  keepFocus();
}

async function askSearch() {
  // The choices stay as they are, since the player may be about to take one
  const shown = scene;
  if (!shown?.searching) return;
  try {
    const found = await loadScenes(taken);
    if (scene !== shown) return;
    [scene, origin] = found;
    showStatus();
  } catch (error) {
    if (scene === shown) showFailure(error);
  }
}

async function checkCommand() {
  const answer = await fetch("running").catch(() => null);
  showAlert(answer?.ok ? "" : NO_CONNECTION);
}

function isUsual(choice) {
  return !FAULTS.includes(choice.what) && !choice.dies;
}

async function begin() {
  const given = isFile ? await unpack(page.scenes) : page.scenes;
  for (const one of given) scenes.set(one.number, one);
  addEventListener("hashchange", () => followAddress().catch(showFailure));
  await followAddress();
}

async function followAddress() {
  const { goal, steps } = readAddress();
  const choices = await follow(steps.length ? steps : page.steps);
  const isCutOff = choices.length < steps.length;
  await startAll(choices);
  // A counterexample is walked through
  const shown = steps.length ? choices.length : first;
  $("#goal").value = goal;
  await goTo(choices.slice(0, shown), choices.slice(shown));
  const text = "This address is cut off, or is of another game. The game goes on from its last valid step.";
  if (isCutOff) Object.assign($("#notice"), { textContent: text, hidden: false });
}

async function follow(steps) {
  const choices = [];
  for (const step of steps) {
    const choice = (await load(numberAfter(choices))).choices.find(({ label }) => label === step);
    if (!choice) break;
    choices.push(choice);
  }
  return choices;
}

async function startAll(choices) {
  // one after the other, which is no choice; but the player takes the step that wins
  for (first = 0; ; first++) {
    const usual = (await load(numberAfter(choices.slice(0, first)))).choices.filter(isUsual);
    if (usual.length !== 1 || usual[0].what !== "start") return;
    if (Object.values(usual[0].far).includes(0)) return;
    if (choices.length === first) choices.push(usual[0]);
    if (choices[first].label !== usual[0].label) return;
  }
}

// -- words -------------------------------------------------------------------------------------

function name({ text, value }) {
  return value ? `${text} ${value}` : text;
}

function say(choice) {
  const who = `node ${ids[choice.node]}`,
    other = `node ${ids[choice.source]}`;
  const words = {
    message: () => `${name(choice)} from ${other} reaches ${who}`,
    twice: () => `${name(choice)} from ${other} reaches ${who}, and is duplicated`,
    loss: () => `${name(choice)} from ${other} to ${who} is lost`,
    suspect: () => `${who} suspects ${other}`,
    trust: () => `${who} trusts ${other} again`,
    timer: () => `The timer of ${who} fires`,
    start: () => `${who} starts`,
    idle: () => `${who} does not initiate`,
    crash: () => `${who} crashes`,
    recover: () => `${who} recovers`,
    isolate: () => `${who} is isolated from now on`,
  };
  return [capitalize(words[choice.what]()), ...choice.details].join(", ");
}

function capitalize(text) {
  return `${text[0].toUpperCase()}${text.slice(1)}`;
}

function countSteps(steps) {
  return `${steps} ${steps === 1 ? "step" : "steps"}`;
}

function explain({ what, text }) {
  // a message or a timer, to people who do not know its name
  return what === "timer" ? `timer “${text}”` : (page.says[text] ?? "");
}

// -- the verdict and the choices ---------------------------------------------------------------

function distance(position) {
  return position.far[$("#goal").value];
}

function isOver() {
  return distance(scene) === 0 || scene.is_violated;
}

function isLevelGoal() {
  return Boolean(page.level) && $("#goal").value === page.goal;
}

function isAsking() {
  // A level without a solution says so only when the player has tried, or has asked
  return isLevelGoal() && distance(origin) === -1 && !isRevealed;
}

function describeOutlook() {
  // the text, and its class
  const far = distance(scene),
    known = scene.searched.toLocaleString("en");
  if (scene.is_violated) return ["That ends the game, but is not your goal.", ""];
  if (far > 0) return [`You can reach your goal in ${countSteps(far)} from here.`, ""];
  if (isAsking()) return ["Can you reach your goal? Try it.", ""];
  if (distance(origin) === -1) {
    const limit = origin.far.unsafe > 0 ? " up to a safety violation" : "";
    const subject = scene.verdict ? "Your goal is impossible" : "Impossible";
    return [`${subject}: the model checker has explored all ${known} states${limit}.`, "none"];
  }
  if (far === -1) return ["Your goal is unreachable from here. Go back.", ""];
  if (scene.searching) return [`The model checker is searching: ${known} states so far.`, ""];
  const advice = scene.finishes_with && ` It finishes with ${scene.finishes_with}.`;
  return [`Inconclusive: the model checker stopped after ${known} states.${advice}`, ""];
}

function setStatus(text, kind) {
  // A screen reader repeats a text that is set again
  if ($("#status").textContent !== text) $("#status").textContent = text;
  $("#status").className = kind;
}

function showFailure(error) {
  // A request that cannot be sent fails with a TypeError
  if (error instanceof TypeError) showAlert(NO_CONNECTION);
  else setStatus(error.message, "failed");
}

function showStatus() {
  if (isLevelGoal() && !scene.choices.length) isRevealed = true;
  const isWon = distance(scene) === 0;
  if (isWon) {
    setStatus(`You did it in ${countSteps(taken.length - first)}: ${scene.verdict}.`, "won");
  } else {
    const [outlook, kind] = describeOutlook();
    setStatus(scene.verdict ? `${capitalize(scene.verdict)}. ${outlook}` : outlook, kind);
  }
  const isSolved = isLevelGoal() && (isWon || (distance(origin) === -1 && isRevealed));
  $("#after").hidden = !isSolved;
  $("#measured").hidden = !(isSolved && page.measured);
  $("#onward").hidden = !(isSolved && page.level < page.levels);
  $("#hint").textContent = isAsking() ? "Answer" : "Hint";
  $("#hint").disabled = !(distance(scene) > 0 || isAsking());
}

function show() {
  if (!scene) return;
  showStatus();
  offer();
  $("#story").replaceChildren(
    ...taken.slice(first).map(({ told }) => {
      const item = document.createElement("li");
      item.textContent = told;
      return item;
    }),
  );
  $("#back").disabled = $("#again").disabled = taken.length === first;
  $("#forward").disabled = !later.length;
  rearranged();
}

function keepFocus() {
  // if the control that had it is gone: the player goes on at a choice, or reads the lesson
  const control = document.activeElement;
  if (control !== document.body && control.checkVisibility() && !control.disabled) return;
  const choice = $("#choices button");
  if (!choice && !$("#after").hidden) return bringUp($("#after"));
  const next = choice ?? $("#choices");
  next.focus({ preventScroll: true });
  if (next.matches(":focus-visible")) bringUp(next); // the page stays still under a pointer
}

function bringUp(element) {
  element.focus({ preventScroll: true });
  element.scrollIntoView({ block: "nearest" });
}

function isHint(choice) {
  return hinted && distance(choice) === distance(scene) - 1;
}

function offer() {
  if (isOver() || !scene.choices.length) {
    $("#choices").textContent = isOver()
      ? "The game is over. You may go back."
      : "Nothing more can happen.";
    return;
  }
  const usual = scene.choices.filter(isUsual),
    crashes = scene.choices.filter(({ what }) => what === "crash");
  const others = scene.choices.filter(
    choice => !usual.includes(choice) && !crashes.includes(choice),
  );
  $("#choices").replaceChildren(...[...usual, ...crashes].map(makeButton));
  if (!others.length) return;
  const more = document.createElement("details"),
    title = document.createElement("summary");
  title.textContent = `More faults (${others.length})`;
  more.open = others.some(isHint);
  more.append(title, ...others.map(makeButton));
  $("#choices").append(more);
}

function makeButton(choice) {
  const button = document.createElement("button");
  button.textContent = say(choice);
  const meaning = explain(choice);
  if (meaning)
    button.append(Object.assign(document.createElement("small"), { textContent: meaning }));
  button.className = `${isUsual(choice) ? "" : "fault"} ${isHint(choice) ? "hint" : ""}`;
  button.addEventListener("click", () => take(choice));
  return button;
}

// -- the picture -------------------------------------------------------------------------------

function rearranged() {
  if (!width || !scene) return;
  nodes.forEach((node, position) => {
    const seat = scene.seats[position];
    pose(position, seat);
    node.facts.replaceChildren();
    set(node.facts, { class: `facts ${seat.state}` });
    const variables = $("#variables").checked
      ? Object.entries(seat.variables).map(([name, value]) => ["", value, name])
      : [];
    if (lines) describe(position, [["role", role(seat, node.id) || "no leader"], ...variables]);
  });
  const latest = taken.length > first ? nodes[taken.at(-1).node] : null; // to whom something has just happened
  set(
    halo,
    latest ? { cx: latest.x, cy: latest.y, visibility: "visible" } : { visibility: "hidden" },
  );
  links.replaceChildren();
  above.replaceChildren();
  filled = [];
  const queues = Map.groupBy(scene.waiting, ({ source, target }) => source * n + target);
  for (const queue of queues.values())
    drawQueue(queue, queues.get(queue[0].target * n + queue[0].source) ?? []);
}

function abbreviate({ text, value }) {
  // `RV` for RequestVote
  return value || text.replace(/[^A-Z]/g, "") || text[0];
}

let filled = []; // where messages stand: the middle, and how wide it is

function drawQueue(queue, opposite) {
  // the oldest message is the nearest to its target
  const [{ source, target }] = queue,
    along = way(source, target),
    high = Math.max(18, radius * 0.55);
  const [x, y] = along(0),
    [u, v] = along(1),
    far = Math.hypot(u - x, v - y);
  draw(links, "path", { d: `M${x} ${y}L${u} ${v}`, class: "link" });
  const angle = (Math.atan2(v - y, u - x) * 180) / Math.PI;
  draw(links, "path", {
    d: "M0 0L-12 -5L-12 5z",
    class: "head",
    transform: `translate(${u} ${v}) rotate(${angle})`,
  });
  // Messages that go the other way have their places in between
  const room = Math.min(0.3, 0.8 / Math.max(queue.length, opposite.length));
  const isAlone = queue.length + opposite.length === 1 && Math.abs(v - y) < high;
  const begin = isAlone ? 0.5 : 0.5 + room * (0.25 + 0.5 * Math.floor(0.7 / room - 0.5));
  const apart = far * (isAlone ? 0.85 : opposite.length ? room / 2 : room);
  const isSteep = apart * Math.abs(v - y) > 1.1 * high * far; // then they stand one below the other
  queue.forEach((message, place) => {
    const group = draw(above, "g", { class: "flight" }),
      whole = name(message);
    const [left, top] = along(begin - room * place);
    const choice =
      !isOver() &&
      scene.choices.find(
        it =>
          it.what === "message" &&
          !it.dies &&
          it.source === source &&
          it.node === target &&
          it.place === place,
      );
    const wide = high * (0.44 * whole.length + 0.5);
    const isFree = filled.every(
      ([x, y, other]) => Math.abs(y - top) > high || Math.abs(x - left) > (wide + other) / 2,
    );
    const fits = isFree && (isSteep || wide < apart);
    filled.push([left, top, fits ? wide : high]);
    capsule(group, Math.max(0, message.kind), fits ? whole : abbreviate(message), high);
    draw(group, "title", {}, `${name(message)} from ${ids[source]} to ${ids[target]}`);
    set(group, {
      transform: `translate(${left} ${top})`,
      class: `flight ${choice ? "open" : "behind"} ${choice && isHint(choice) ? "hint" : ""}`,
    });
    if (!choice) return;
    const finger = draw(links, "circle", { cx: left, cy: top, r: 22, class: "touch" });
    for (const touched of [group, finger]) touched.addEventListener("click", () => take(choice));
  });
}

// -- user input --------------------------------------------------------------------------------

$("#back").addEventListener("click", () => goBack(1));
$("#forward").addEventListener("click", () => take(later[0]));
$("#again").addEventListener("click", () => goBack(taken.length));
$("#hint").addEventListener("click", () => {
  if (isAsking()) {
    isRevealed = true;
    show();
    bringUp($("#after"));
  } else {
    hinted = true;
    show();
    bringUp($("button.hint"));
  }
});
$("#goal").addEventListener("change", () => {
  hinted = false;
  if (scene) writeAddress();
  show();
});
// A move puts something else under the pointer, which the rest of a double click would hit
let hasClickedChoice = false;
addEventListener(
  "click",
  event => {
    if (event.detail < 2) {
      hasClickedChoice = Boolean(event.target.closest("#choices button, .flight.open, .touch"));
    } else if (hasClickedChoice) {
      event.preventDefault();
      event.stopPropagation();
    }
  },
  { capture: true },
);
$("#variables").addEventListener("change", rearranged);
addEventListener("keydown", event => {
  if (event.ctrlKey || event.altKey || event.metaKey || event.target.matches("select")) return;
  const shown = document.querySelectorAll("#choices > button, #choices [open] button");
  if (/^[1-9]$/.test(event.key)) shown[event.key - 1]?.click();
  const button = [...document.querySelectorAll("#acts button")].find(
    ({ title }) => title.toLowerCase() === event.key.toLowerCase(),
  );
  if (button) button.click();
});
setInterval(askSearch, SEARCH_AGAIN);
if (!isFile) setInterval(checkCommand, CHECK_AGAIN);

for (const [goal, label] of Object.entries(page.goals)) $("#goal").add(new Option(label, goal));
$("#goal").value = page.goal;
document.title = $("h1").textContent = page.title;
if (page.level) {
  const at = number => (isFile ? `${number}.html` : `../${number}/`);
  $("nav").hidden = false;
  $("nav span").textContent = `Level ${page.level} of ${page.levels}`;
  $("#after").textContent = page.after;
  for (const [link, number] of [
    ["#previous", page.level - 1],
    ["#next", page.level + 1],
  ]) {
    $(link).hidden = number < 1 || number > page.levels;
    $(link).href = at(number);
  }
  $("#onward").href = $("#next").href;
}
$("#before").textContent = page.before;
$("#before").hidden = !page.before;
$("#scope").textContent =
  `Fault model: ${page.scope}. Keys: 1 to 9 choose, ← and → step, H is a hint.`;
$("#measured a").href = page.measured ?? "";
begin().catch(showFailure);
