/**
 * Orders the keys of a watcher's page, and finds the position after each of them, from which a client can resume. Each
 * key is named by the notifications of several members, and a position has one cursor for each member.
 */
import type { Heard, Mirror } from "./mirror.js";
import type { Cursor } from "./position.js";

/** The most numbers that a cursor lists as dealt with ahead of it. Leaving one out only repeats its change. */
const AHEAD_MAX = 32;

/** One member's notifications for a page, in their order, and the number up to which its log was searched. */
export interface Stretch {
  readonly mirror: Mirror;
  readonly cursor: Cursor;
  readonly notices: readonly Heard[];
  readonly end: number;
}

/**
 * Groups the notifications by key. The next key is always the first that is left of some member, so that this member's
 * cursor can pass it. If possible, it is the first of all members that name it.
 */
export function keysInOrder(stretches: readonly Stretch[]): Heard[][] {
  const byKey = new Map<string, Heard[]>();
  for (const heard of stretches.flatMap(({ notices }) => notices))
    if (byKey.get(heard.name)?.push(heard) === undefined) byKey.set(heard.name, [heard]);
  const places = stretches.map(() => 0);
  const keys: Heard[][] = [];
  while (byKey.size > 0) {
    const heads = stretches.flatMap(({ notices }, at) => {
      let place = places[at] as number;
      while (place < notices.length && !byKey.has((notices[place] as Heard).name)) place++;
      places[at] = place;
      return notices[place] ?? [];
    });
    heads.sort((a, b) => a.heardAt - b.heardAt);
    const isFirstOfAll = ({ name }: Heard): boolean => byKey.get(name)?.every((each) => heads.includes(each)) === true;
    const { name } = heads.find(isFirstOfAll) ?? (heads[0] as Heard);
    keys.push(byKey.get(name) as Heard[]);
    byKey.delete(name);
  }
  return keys;
}

/** Moves a watcher's cursors through a page, key by key. */
export class PageCursors {
  readonly #left: Map<Mirror, { readonly stretch: Stretch; place: number }>;
  readonly #passed = new Set<Heard>();

  constructor(stretches: readonly Stretch[]) {
    this.#left = new Map(stretches.map((stretch) => [stretch.mirror, { stretch, place: 0 }]));
    for (const left of this.#left.values()) this.#advance(left);
  }

  pass(notices: readonly Heard[]): void {
    for (const heard of notices) {
      const left = this.#left.get(heard.mirror) as { readonly stretch: Stretch; place: number };
      const { cursor } = left.stretch;
      this.#passed.add(heard);
      this.#advance(left);
      const ahead = (cursor.ahead ?? []).filter((number) => number > cursor.number);
      if (heard.notice.number > cursor.number && ahead.length < AHEAD_MAX) ahead.push(heard.notice.number);
      cursor.ahead = ahead;
    }
  }

  #advance(left: { readonly stretch: Stretch; place: number }): void {
    const { cursor, notices, end } = left.stretch;
    while (this.#passed.has(notices[left.place] as Heard)) left.place++;
    const next = notices[left.place];
    cursor.number = next === undefined ? end : next.notice.number - 1;
  }
}
