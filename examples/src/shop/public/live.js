// A browser opens only six connections to a server. So one tab holds the stream of /api/live, and tells all tabs.
const inbox = new BroadcastChannel("shop");
const outbox = new BroadcastChannel("shop");
const SILENCE_MS = 5000;

/** Opens the stream anew, with the session that the browser has now. */
export const reconnect = () => outbox.postMessage("reconnect");

/** Calls `show` with each view, and with null when the last one may be out of date. */
export function follow(show) {
  let stream;
  let silence;
  function connect() {
    stream?.close();
    stream = new EventSource("/api/live");
    stream.onmessage = ({ data }) => outbox.postMessage(JSON.parse(data));
    stream.onerror = () => outbox.postMessage(null);
  }
  function hear(view) {
    show(view);
    clearTimeout(silence);
    silence = setTimeout(() => {
      hear(null);
      if (stream) connect();
    }, SILENCE_MS);
  }
  inbox.onmessage = ({ data }) => (data === "reconnect" ? stream && connect() : hear(data));
  // The promise never settles, so another tab gets the lock only when this one is closed.
  void navigator.locks.request("shop", () => new Promise(connect));
  hear(null);
  reconnect();
}
