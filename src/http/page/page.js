// Keeps the status page up to date. The server renders and escapes all HTML. This script fetches the page
// again and applies only the differences, so that focus, selection and open sections are kept.
"use strict";

const REQUEST_TIMEOUT_MS = 15000;
const main = document.querySelector("main");
// When the last new snapshot arrived. The server's clock is not used, because it may differ from ours.
let receivedAt = Date.now();
let failure = null;
let timer = null;
let isFetching = false;

// The reader controls these attributes.
const isLocal = (name) => name === "open" || name === "hidden";

function patch(current, next) {
  if (current.nodeType !== Node.ELEMENT_NODE) {
    if (current.nodeValue !== next.nodeValue) current.nodeValue = next.nodeValue;
    return;
  }
  if (current.isEqualNode(next)) return;
  for (const name of current.getAttributeNames()) {
    if (!isLocal(name) && !next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (!isLocal(name) && current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  patchChildren(current, next);
}

// Elements with an id are matched by it, and other nodes by their position.
function patchChildren(parent, next) {
  const wantedIds = new Set(Array.from(next.children, (child) => child.id));
  for (const child of Array.from(parent.children)) {
    if (child.id && !wantedIds.has(child.id)) child.remove();
  }
  const byId = new Map(Array.from(parent.children, (child) => [child.id, child]));
  let cursor = parent.firstChild;
  for (const wanted of Array.from(next.childNodes)) {
    const keyed = wanted.id && byId.get(wanted.id);
    while (keyed && cursor !== keyed && !cursor.id) {
      const obsolete = cursor;
      cursor = cursor.nextSibling;
      obsolete.remove();
    }
    const isSameKind = cursor && !wanted.id && !cursor.id && cursor.nodeName === wanted.nodeName;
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

function applyFilter() {
  const words = (document.getElementById("filter")?.value ?? "").toLowerCase().split(" ").filter(Boolean);
  for (const sink of document.querySelectorAll(".sink")) {
    let matches = 0;
    for (const row of sink.querySelectorAll("tbody tr")) {
      const text = [0, 1, 5].map((column) => row.cells[column].textContent).join(" ").toLowerCase();
      const isHidden = !words.every((word) => text.includes(word));
      if (row.hidden !== isHidden) row.hidden = isHidden;
      if (!isHidden) matches += 1;
    }
    sink.classList.toggle("unmatched", words.length > 0 && matches === 0);
  }
}

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function showFreshness() {
  const age = Date.now() - receivedAt;
  const isStale = failure !== null || age > Number(main.dataset.staleAfter);
  const seconds = Math.round(age / 1000);
  const ago = seconds < 120 ? `${seconds} s ago` : `${Math.round(seconds / 60)} min ago`;
  setText(document.getElementById("freshness"), isStale ? `Updated ${ago}` : "Live");
  document.body.classList.toggle("is-stale", isStale);
  document.body.classList.toggle("is-live", !isStale);
  const banner = document.getElementById("stale");
  banner.hidden = !isStale;
  if (isStale) {
    const time = new Date(receivedAt).toLocaleTimeString();
    setText(banner, `This data is stale. It was last updated at ${time}. ${failure ?? ""}`);
    document.title = "Stale · oncesink";
  }
}

async function refresh() {
  clearTimeout(timer);
  // A background tab causes no load.
  if (isFetching || document.hidden) return;
  isFetching = true;
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const next = page.querySelector("main[data-collected]");
    failure = response.ok && next ? null : "The process has no current data.";
    if (failure === null && next.dataset.collected !== main.dataset.collected) {
      if (page.title !== document.title) {
        setText(document.getElementById("announcement"), next.querySelector("h1").textContent);
      }
      document.title = page.title;
      setText(document.querySelector(".process"), page.querySelector(".process").textContent);
      patch(main, next);
      applyFilter();
      receivedAt = Date.now();
    }
  } catch {
    failure = "The process does not answer.";
  }
  isFetching = false;
  showFreshness();
  timer = setTimeout(refresh, Math.min(Number(main.dataset.interval), 5000));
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
timer = setTimeout(refresh, 1000);
