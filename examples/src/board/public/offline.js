/** The service worker: it lets the page load without a network. It keeps only files that are the same for all users. */
const PAGE = "/board.html";
const FILES = [PAGE, "/board.css", "/app.js"];

/** A network can also hang instead of failing. */
const PATIENCE_MS = 2_000;

const keepFiles = async () => (await caches.open("board")).addAll(FILES);

addEventListener("install", (event) => event.waitUntil(keepFiles().then(() => skipWaiting())));
addEventListener("activate", (event) => event.waitUntil(clients.claim()));

// The network comes first, so that the server can turn away a user who is signed out.
addEventListener("fetch", (event) => {
  const { pathname } = new URL(event.request.url);
  const file = /^\/\w+\/$/.test(pathname) ? PAGE : pathname;
  if (!FILES.includes(file)) return;
  const fresh = fetch(event.request);
  const late = new Promise((_resolve, reject) => setTimeout(reject, PATIENCE_MS));
  event.respondWith(Promise.race([fresh, late]).catch(async () => (await caches.match(file)) ?? fresh));
  if (file === PAGE) event.waitUntil(keepFiles().catch(() => {}));
});
