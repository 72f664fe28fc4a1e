/**
 * Keeps drafts in the browser for a week, so that they outlast a visit to another page, a reload and a closed tab.
 * All tabs share the storage, so each page writes only entries that it has created. One key can thus have several drafts.
 */
import { signal, type ReadonlySignal } from "@preact/signals";
import { storagePrefixOf, tokenName } from "./token.js";

const KEPT_MS = 7 * 86_400_000;
/** Storing a large text takes longer than the pause between two keystrokes. */
const PAUSE_MS = 300;

/** A draft as the browser stores it. */
interface Entry {
  readonly name: string;
  readonly text: string;
  /**
   * `written`: by this page. `inherited`: written in this tab before a reload, or in the tab of which this is a
   * duplicate. `borrowed`: another tab's, which may be closed. It is shown until that tab changes it.
   */
  readonly claim: "written" | "inherited" | "borrowed";
}

interface Stored<Draft> {
  readonly atMs: number;
  readonly draft: Draft;
}

const stores: Pick<DraftStore<unknown>, "store" | "typedIds">[] = [];

export class DraftStore<Draft> {
  readonly #all = signal<ReadonlyMap<string, Draft>>(new Map());
  /** The drafts that this tab shows, by bucket and key. */
  readonly all: ReadonlySignal<ReadonlyMap<string, Draft>> = this.#all;
  readonly #entries = new Map<string, Entry>();
  readonly #unstored = new Set<string>();
  /** The names of the entries that this tab does not show. */
  readonly #others = signal<readonly string[]>([]);
  readonly #prefix: string;
  readonly #isTyped: (draft: Draft) => boolean;
  #timer = 0;

  /** `kind` begins the names under which these drafts are stored. Each token has its own. `isTyped`: a draft holds more than clicks. */
  constructor(kind: string, isTyped: (draft: Draft) => boolean = () => true) {
    this.#prefix = storagePrefixOf(tokenName) + kind;
    this.#isTyped = isTyped;
    const own = JSON.parse(sessionStorage.getItem(this.#prefix) ?? "[]") as readonly string[];
    const found = this.#names().map((name) => ({ name, atMs: this.#read(name)?.atMs ?? 0 }));
    for (const { name, atMs } of found.toSorted((a, b) => a.atMs - b.atMs)) {
      if (Date.now() - atMs >= KEPT_MS) localStorage.removeItem(name);
      else if (own.includes(name)) this.#take(name, "inherited");
      else if (this.#entries.get(this.#idIn(name))?.claim !== "inherited") this.#take(name, "borrowed");
    }
    this.#list();
    stores.push(this);
    addEventListener("storage", () => this.store());
    addEventListener("pagehide", () => this.store());
  }

  /** Undefined removes the draft. */
  set(id: string, draft: Draft | undefined): void {
    if (draft === undefined && !this.#all.peek().has(id)) return;
    this.#show(id, draft);
    this.#unstored.add(id);
    addEventListener("beforeunload", askIfUnstored);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(storeAll, PAUSE_MS);
  }

  /** How many drafts of this key the browser has besides the one that is shown. */
  othersOf(id: string): number {
    return this.#others.value.filter((name) => this.#idIn(name) === id).length;
  }

  /** Shows the key's next draft. The one that was shown stays stored. */
  showNext(id: string): void {
    if (!this.store()) return;
    const names = this.#others.peek().filter((name) => this.#idIn(name) === id);
    const next = names.find((name) => name > (this.#entries.get(id)?.name ?? "")) ?? names[0];
    if (next !== undefined) this.#take(next, "borrowed");
    this.#list();
  }

  /** The keys for which any tab has typed text. */
  typedIds(): readonly string[] {
    const stored = this.#names().map((name) => [this.#idIn(name), this.#read(name)?.draft] as const);
    return [...this.#all.peek(), ...stored].flatMap(([id, draft]) => (draft && this.#isTyped(draft) ? [id] : []));
  }

  /** Brings the storage up to date. Returns whether it has all drafts of this page. */
  store(): boolean {
    for (const [id, { name, text, claim }] of this.#entries) {
      if (localStorage.getItem(name) === text) continue;
      // Another tab has taken the entry over. What was typed in this tab is stored again, under a new name.
      this.#entries.delete(id);
      if (claim !== "borrowed") this.#unstored.add(id);
      else if (!this.#unstored.has(id)) this.#show(id, undefined);
    }
    for (const id of this.#unstored) {
      try {
        this.#write(id, this.#all.peek().get(id));
        this.#unstored.delete(id);
      } catch {
        // The browser has no room. The draft lasts as long as the page, which asks before it is closed.
        addEventListener("beforeunload", askIfUnstored);
      }
    }
    this.#list();
    return this.#unstored.size === 0;
  }

  #write(id: string, draft: Draft | undefined): void {
    const before = this.#entries.get(id);
    if (draft === undefined) this.#entries.delete(id);
    else {
      const name = before?.claim === "written" ? before.name : `${this.#prefix}${id}\n${Math.random()}`;
      const text = JSON.stringify({ atMs: Date.now(), draft });
      localStorage.setItem(name, text);
      this.#entries.set(id, { name, text, claim: "written" });
    }
    if (before !== undefined && before.name !== this.#entries.get(id)?.name) localStorage.removeItem(before.name);
    const own = [...this.#entries.values()].filter(({ claim }) => claim !== "borrowed").map(({ name }) => name);
    sessionStorage.setItem(this.#prefix, JSON.stringify(own));
  }

  #take(name: string, claim: Entry["claim"]): void {
    const text = localStorage.getItem(name);
    if (text === null) return;
    this.#entries.set(this.#idIn(name), { name, text, claim });
    this.#show(this.#idIn(name), (JSON.parse(text) as Stored<Draft>).draft);
  }

  #show(id: string, draft: Draft | undefined): void {
    const changed = new Map(this.#all.peek());
    if (draft === undefined) changed.delete(id);
    else changed.set(id, draft);
    this.#all.value = changed;
  }

  #list(): void {
    const others = this.#names().filter((name) => this.#entries.get(this.#idIn(name))?.name !== name);
    if (others.join() !== this.#others.peek().join()) this.#others.value = others;
  }

  #names(): readonly string[] {
    return Object.keys(localStorage)
      .filter((name) => name.startsWith(this.#prefix))
      .sort();
  }

  #read(name: string): Stored<Draft> | null {
    return JSON.parse(localStorage.getItem(name) ?? "null") as Stored<Draft> | null;
  }

  #idIn(name: string): string {
    return name.slice(this.#prefix.length).replace(/\n[^\n]*$/, "");
  }
}

/** The keys whose typed text a sign-out would erase. */
export function keysWithTypedText(): readonly string[] {
  storeAll();
  return [...new Set(stores.flatMap((each) => each.typedIds()))];
}

function storeAll(): boolean {
  const isStored = stores.map((each) => each.store()).every(Boolean);
  if (isStored) removeEventListener("beforeunload", askIfUnstored);
  return isStored;
}

/** It listens only while a draft is not stored, because some browsers keep a page with this listener out of their back/forward cache. */
function askIfUnstored(event: Event): void {
  if (!storeAll()) event.preventDefault();
}
