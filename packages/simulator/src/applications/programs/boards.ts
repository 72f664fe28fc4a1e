/** Boards on which users drag, add and remove cards, and write notes on them. The cards have an `id`, another key, or are plain strings. */
import type { Rng } from "@kvorum/core";
import { elementOf, traceIn, traceOfMove, type Trace } from "../oracle/traces.js";
import { elementNumbering, numberedIn, numbering, type Application } from "./application.js";
import { edit, placeIn } from "./editing.js";

type Card = Trace | Record<string, Trace>;

interface Board {
  /** The one list, under the board's key, so that only one board has the rule `by`. */
  readonly lists: Record<string, Card[]>;
  /** A trace of each drag. An object, so that it does not depend on how lists merge. */
  readonly moves: Record<string, Trace>;
}

/** By the key of each board: the field that identifies its cards. */
const IDENTITIES: Record<string, string | undefined> = { ids: "id", names: "name", plain: undefined };

export function boards(): Application<Board> {
  const next = elementNumbering();
  const nextNumber = numbering();
  const newCard = (key: string): Card => {
    const by = IDENTITIES[key];
    return by === undefined ? next() : { [by]: next() };
  };
  const change = ({ lists, moves }: Board, key: string, rng: Rng): void => {
    const cards = (lists[key] ??= []);
    const action = rng.pick(["drag", "drag", "drag", "drag", "note", "note", "add", "remove"]);
    const at = rng.below(Math.max(1, cards.length));
    const card = cards[at];
    if (card === undefined || cards.length < 4 || action === "add")
      return void cards.splice(placeIn(cards, rng), 0, newCard(key));
    const element = elementOf(numberedIn(card)[0] as Trace) as string;
    if (action === "remove") cards.splice(at, 1);
    else if (action === "note" && typeof card === "object") {
      const field = rng.pick(["note", "owner"]);
      card[field] = traceIn(element, nextNumber(field));
    } else {
      const to = (at + 1 + rng.below(cards.length - 1)) % cards.length;
      cards.splice(to, 0, ...cards.splice(at, 1));
      const number = nextNumber();
      moves[number] = traceOfMove(element, number);
    }
  };
  return {
    bucket: "boards",
    keys: Object.keys(IDENTITIES),
    showsInsertions: true,
    pauseMs: 1_100,
    settings: { merge: { "/lists/names": { by: "name" } } },
    tracesIn: numberedIn,
    create: (user, key) =>
      user.replace(key, { lists: { [key]: Array.from({ length: 12 }, () => newCard(key)) }, moves: {} }),
    visit: (user, key, rng) =>
      edit(user, key, rng, { change: (draft) => change(draft, key, rng), blank: { lists: {}, moves: {} } }),
  };
}
