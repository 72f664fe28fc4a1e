/**
 * The token that the console sends, and whether the node wants another one. Each change of the token loads the page
 * anew, so that nothing which one token has fetched is shown to the next.
 */
import { computed, signal } from "@preact/signals";

const STORED = { token: "kvorum-token", name: "kvorum-token-name", ended: "kvorum-token-ended" };
/** A browser refuses to send a header with most other characters. */
const SENDABLE = /^[!-~]+$/;

/** Both are empty if there is no token. */
export const token = sessionStorage.getItem(STORED.token) ?? "";
export const tokenName = sessionStorage.getItem(STORED.name) ?? "";
/** The name of the token that has expired or was revoked in this tab, until another is entered. */
const endedName = sessionStorage.getItem(STORED.ended);

/**
 * Why the shell asks for a token. If a token that had worked is rejected, the page is first `reloading`, and then says
 * that the token has `ended`. The last three are about a token that was just typed.
 */
type TokenWanted = "missing" | "reloading" | "ended" | "refused" | "malformed" | "unchecked";
export const tokenWanted = signal<TokenWanted | undefined>(endedName === null ? undefined : "ended");
export const needsToken = computed(() => tokenWanted.value !== undefined);

/** Begins the names of what this browser keeps for the token with this name, such as drafts. */
export function storagePrefixOf(name: string): string {
  return name === "" ? "" : `kvorum-of ${name} `;
}

/** Sends this token with all requests until the tab is closed, if the node accepts it. */
export async function signIn(text: string): Promise<void> {
  if (!SENDABLE.test(text)) return void (tokenWanted.value = "malformed");
  const asked = { headers: { Authorization: `Bearer ${text}` }, cache: "no-store" } as const;
  const answer = await fetch(new URL("v1/whoami", document.baseURI), asked).catch(() => undefined);
  if (answer?.ok !== true)
    return void (tokenWanted.value = answer?.status === 401 || answer?.status === 403 ? "refused" : "unchecked");
  const { name } = (await answer.json()) as { name: string | null };
  // Whoever renews a token under its name gets the drafts back.
  startAnew({ [STORED.token]: text, [STORED.name]: name ?? "" }, endedName === name ? null : endedName);
}

export function signOut(): void {
  startAnew({}, tokenName);
}

/** Takes note of the status of a response. */
export function noteResponse(status: number): void {
  if (status !== 401 || needsToken.peek()) return;
  tokenWanted.value = token === "" ? "missing" : "reloading";
  if (token !== "") startAnew({ [STORED.ended]: tokenName }, null);
}

/** Loads the page with only `session` in its tab's storage, and without what was kept for the token named `forgotten`. */
function startAnew(session: Readonly<Record<string, string>>, forgotten: string | null): void {
  // The page stores its drafts when it is hidden, so this must come later.
  addEventListener("pagehide", () => {
    sessionStorage.clear();
    for (const [name, value] of Object.entries(session)) sessionStorage.setItem(name, value);
    for (const name of forgotten ? Object.keys(localStorage) : [])
      if (name.startsWith(storagePrefixOf(forgotten as string))) localStorage.removeItem(name);
  });
  location.reload();
}
