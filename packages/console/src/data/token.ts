/** The token that the console sends, and whether the node wants another one. */
import { computed, signal } from "@preact/signals";

const STORED = "kvorum-token";
/** A browser refuses to send a header with most other characters. */
const SENDABLE = /^[!-~]+$/;

/** Empty if there is none. */
export const token = signal(sessionStorage.getItem(STORED) ?? "");

/** Why the shell asks for a token. `refused` and `malformed` are about one that was just typed, `ended` about one that had worked. */
export const tokenWanted = signal<"missing" | "refused" | "malformed" | "ended" | undefined>(undefined);
export const needsToken = computed(() => tokenWanted.value !== undefined);

/** The user has typed the token, and the node has not accepted it yet. */
let isUntried = false;

/** Sends this token with all requests until the tab is closed. */
export function signIn(text: string): void {
  if (!SENDABLE.test(text)) {
    tokenWanted.value = "malformed";
    return;
  }
  sessionStorage.setItem(STORED, text);
  isUntried = true;
  token.value = text;
  tokenWanted.value = undefined;
}

/** Takes note of the status of a response to a request with the token `sent`. */
export function noteResponse(sent: string, status: number): void {
  // A late response to an earlier token says nothing about this one.
  if (sent !== token.peek() || needsToken.peek()) return;
  if (status === 401) {
    sessionStorage.removeItem(STORED);
    tokenWanted.value = sent === "" ? "missing" : isUntried ? "refused" : "ended";
  } else if (status < 500) isUntried = false;
}
