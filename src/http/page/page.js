// Keeps the status page up to date. The server renders and escapes all HTML. This script fetches the page
// again and applies only the differences, so that focus, selection and open sections are kept.
"use strict";

const REQUEST_TIMEOUT_MS = 15000;
// A small request shows that the process is alive, even while a snapshot takes long. Together, these two
// times stay below five seconds.
const HEARTBEAT_INTERVAL_MS = 1000;
const HEARTBEAT_TIMEOUT_MS = 3000;
const NO_ANSWER = "The process does not answer.";
// The page is fetched this long after the next snapshot is due, and within these limits.
const REFRESH_MARGIN_MS = 300;
const REFRESH_MIN_MS = 1000;
const REFRESH_MAX_MS = 5000;

const main = document.querySelector("main");
// When the snapshot on the page was published. The server's clock is not used, because it may differ from ours.
let publishedAt = Date.now();
// Whether the verdicts on the page have been replaced, because they were stale.
let areVerdictsWithdrawn = false;
let failure = null;
let isAlive = true;
let timer = null;
let isFetching = false;

// The reader controls these attributes.
const isLocal = (name) => name === "open" || name === "hidden";

// A command is its own key, so the text of a selected command never changes.
const keyOf = (node) => node.id || node.dataset?.key;

function patch(current, next) {
  if (current.nodeType !== Node.ELEMENT_NODE) {
    if (current.nodeValue !== next.nodeValue) current.nodeValue = next.nodeValue;
    return;
  }
  if (current.isEqualNode(next) || current.id === "filter-result") return;
  for (const name of current.getAttributeNames()) {
    if (!isLocal(name) && !next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (!isLocal(name) && current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  patchChildren(current, next);
}

// Elements with a key are matched by it, and other nodes by their position.
function patchChildren(parent, next) {
  const wantedKeys = new Set(Array.from(next.children, keyOf));
  for (const child of Array.from(parent.children)) {
    if (keyOf(child) && !wantedKeys.has(keyOf(child))) child.remove();
  }

  const unused = new Map(Array.from(parent.children, (child) => [keyOf(child), child]));
  let cursor = parent.firstChild;
  for (const wanted of Array.from(next.childNodes)) {
    const keyed = keyOf(wanted) && unused.get(keyOf(wanted));
    unused.delete(keyOf(wanted));
    while (keyed && cursor !== keyed && !keyOf(cursor)) {
      const obsolete = cursor;
      cursor = cursor.nextSibling;
      obsolete.remove();
    }
    const isSameKind = cursor && !keyOf(wanted) && !keyOf(cursor) && cursor.nodeName === wanted.nodeName;
    const match = keyed || (isSameKind ? cursor : null);
    if (match && match === cursor) cursor = cursor.nextSibling;
    else parent.insertBefore(match || wanted, cursor);
    if (match) patch(match, wanted);
  }

  while (cursor) {
    const obsolete = cursor;
    cursor = cursor.nextSibling;
    obsolete.remove();
  }
}

// Returns a function that finds this node after an update, or the one that has taken its place under the same
// key.
function bookmark(node) {
  if (!main.contains(node)) return () => null;

  const path = [];
  let keyed = node;
  while (keyed !== main && !keyOf(keyed)) {
    path.unshift(Array.from(keyed.parentNode.childNodes).indexOf(keyed));
    keyed = keyed.parentNode;
  }

  return () => {
    const same = () => Array.from(main.querySelectorAll("[data-key]")).find((other) => keyOf(other) === keyOf(keyed));
    const found = node.isConnected ? node : path.reduce((parent, nth) => parent?.childNodes[nth], same());
    // A problem may have moved among those that are folded away.
    const folded = found?.parentElement.closest("#more-problems .problem")?.parentElement;
    if (folded) folded.open = true;
    return found;
  };
}

// When further partitions get the same problem, one command for all of them replaces the one that the reader is
// copying. That command is added to the next page, for as long as its partitions still have the problem.
function keepCommand(node, next) {
  const fix = node?.parentElement?.closest(".fix[data-partitions]");
  if (!fix) return;

  const fixes = Array.from(next.querySelectorAll(".fix"));
  if (fixes.some((other) => keyOf(other) === keyOf(fix))) return;

  // A command for a whole topic may now reach partitions that have another problem.
  const partitions = fix.dataset.partitions.split(" ");
  const isAmong = (words) => partitions.every((partition) => words.includes(partition));
  if (!isAmong(keyOf(fix).split(" "))) return;

  const wider = fixes.find(({ dataset }) => {
    const others = dataset.purpose === fix.dataset.purpose ? dataset.partitions.split(" ") : [];
    return others.length > partitions.length && isAmong(others);
  });
  wider?.before(fix.cloneNode(true));
}

// Applies an update. The browser drops the focus and the selection of a node that moves, so they are
// restored.
function update(next) {
  const selection = getSelection();
  const { anchorOffset, focusOffset } = selection;
  const selected = selection.isCollapsed ? "" : selection.toString();
  const marks = [document.activeElement, selection.anchorNode, selection.focusNode].map(bookmark);

  keepCommand(selected ? selection.anchorNode : document.activeElement, next);
  patch(main, next);
  applyFilter();

  const [active, anchor, focus] = marks.map((find) => find());
  if (active && active !== document.activeElement) active.focus({ preventScroll: true });
  const fits = (node, offset) => node && offset <= (node.length ?? node.childNodes.length);
  if (selected && selection.toString() !== selected) {
    const isKept = fits(anchor, anchorOffset) && fits(focus, focusOffset);
    if (isKept) selection.setBaseAndExtent(anchor, anchorOffset, focus, focusOffset);
    if (selection.toString() !== selected) selection.removeAllRanges();
  }
}

function applyFilter() {
  const words = (document.getElementById("filter")?.value ?? "").toLowerCase().split(" ").filter(Boolean);
  let [shown, hidden] = [0, 0];
  for (const sink of document.querySelectorAll(".sink")) {
    const shownBefore = shown;
    for (const row of sink.querySelectorAll("tbody tr")) {
      const text = [0, 1, 5].map((column) => row.cells[column].textContent).join(" ").toLowerCase();
      const isHidden = !words.every((word) => text.includes(word));
      if (row.hidden !== isHidden) row.hidden = isHidden;
      if (isHidden) hidden += 1;
      else shown += 1;
    }
    sink.classList.toggle("unmatched", words.length > 0 && shown === shownBefore);
  }

  const result = document.getElementById("filter-result");
  if (result) setText(result, words.length > 0 ? describeFilter(shown, hidden) : "");
}

function describeFilter(shown, hidden) {
  const count = (number) => number.toLocaleString("en");
  const matches = shown > 1 ? `${count(shown)} partitions match.` : `${shown || "No"} partition matches.`;
  return `${matches} ${count(hidden)} ${hidden === 1 ? "is" : "are"} hidden.`;
}

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

const isStale = () => !isAlive || failure !== null || Date.now() - publishedAt > Number(main.dataset.staleAfter);

function showFreshness() {
  const age = Date.now() - publishedAt;
  const isLive = !isStale() && age <= Number(main.dataset.interval) + 5000;
  const seconds = Math.round(age / 1000);
  const ago = seconds < 120 ? `${seconds} s ago` : `${Math.round(seconds / 60)} min ago`;
  setText(document.getElementById("freshness"), isLive ? "Live" : `Updated ${ago}`);
  document.body.classList.toggle("is-stale", isStale());
  document.body.classList.toggle("is-live", isLive);

  const banner = document.getElementById("stale");
  banner.hidden = !isStale();
  if (!isStale()) return;

  const time = new Date(publishedAt).toLocaleTimeString();
  setText(banner, `This data is stale. It was last updated at ${time}. ${isAlive ? (failure ?? "") : NO_ANSWER}`);
  // A background tab does not ask, so its old data says nothing about the process.
  document.title = document.hidden ? "oncesink" : "Stale · oncesink";
  if (main.dataset.collected === "0") return;
  areVerdictsWithdrawn = true;
  setText(main.querySelector("h1"), "The current state is unknown");
  for (const verdict of main.querySelectorAll(".catch-up")) setText(verdict, "–");
}

async function heartbeat() {
  if (!document.hidden) {
    const request = fetch("assets/icon.svg", { method: "HEAD", signal: AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS) });
    isAlive = await request.then((response) => response.ok, () => false);
    showFreshness();
  }
  setTimeout(heartbeat, HEARTBEAT_INTERVAL_MS);
}

// Shows a page that has been fetched, unless it has nothing new. Its snapshot was published at the given time.
function show(page, time) {
  const next = page.querySelector("main");
  const isNew = next.dataset.collected !== main.dataset.collected;
  publishedAt = isNew ? time : Math.min(publishedAt, time);

  const isOverdue = Date.now() - publishedAt > Number(next.dataset.staleAfter);
  failure = isOverdue ? "The database or Kafka is slow to answer." : null;
  if (!isNew && (!areVerdictsWithdrawn || isStale())) return;

  if (page.title !== document.title) {
    setText(document.getElementById("announcement"), next.querySelector("h1").textContent);
  }
  document.title = page.title;
  setText(document.querySelector(".process"), page.querySelector(".process").textContent);
  update(next);
  areVerdictsWithdrawn = false;
}

async function refresh() {
  clearTimeout(timer);
  // A background tab causes no load.
  if (isFetching || document.hidden) return;
  isFetching = true;
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    const time = Date.now() - Number(response.headers.get("snapshot-age-ms"));
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (response.ok && page.querySelector("main[data-collected]")) show(page, time);
    else failure = "The process has no current data.";
  } catch {
    failure = NO_ANSWER;
  }
  isFetching = false;
  showFreshness();

  const untilDue = publishedAt + Number(main.dataset.interval) + REFRESH_MARGIN_MS - Date.now();
  timer = setTimeout(refresh, Math.min(Math.max(untilDue, REFRESH_MIN_MS), REFRESH_MAX_MS));
}

async function copy(button) {
  const code = button.previousElementSibling;
  getSelection().selectAllChildren(code);
  // The clipboard API exists only on HTTPS and on localhost.
  const isCopied = navigator.clipboard
    ? await navigator.clipboard.writeText(code.textContent).then(() => true, () => false)
    : document.execCommand("copy");
  button.textContent = isCopied ? "Copied" : "Selected";
}

document.addEventListener("click", ({ target }) => {
  if (target.matches("button.copy")) copy(target);
});
document.addEventListener("input", () => {
  applyFilter();
  for (const details of document.querySelectorAll(".sink:not(.unmatched) details")) details.open = true;
});
document.addEventListener("keydown", (event) => {
  const filter = document.getElementById("filter");
  if (event.key === "/" && filter && event.target !== filter) {
    event.preventDefault();
    filter.focus();
  }
});
document.addEventListener("visibilitychange", refresh);

showFreshness();
setInterval(showFreshness, 1000);
setTimeout(heartbeat, HEARTBEAT_INTERVAL_MS);
timer = setTimeout(refresh, REFRESH_MIN_MS);
