/** The models of one to-do application: each kind of list, with each kind of schema. */
// oxlint-disable typescript/no-explicit-any -- each model has a shape of its own
import { randomUUID } from "node:crypto";
import * as v from "valibot";
import { z } from "zod";

/** The few builders that the models need, in each library. */
export const libraries = {
  Zod: {
    object: (fields: any) => z.object(fields),
    array: (element: any) => z.array(element),
    text: () => z.string(),
    trimmed: () => z.string().trim(),
    number: () => z.number(),
    orElse: (schema: any, value: any) => schema.default(value),
  },
  Valibot: {
    object: (fields: any) => v.object(fields),
    array: (element: any) => v.array(element),
    text: () => v.string(),
    trimmed: () => v.pipe(v.string(), v.trim()),
    number: () => v.number(),
    orElse: (schema: any, value: any) => v.optional(schema, value),
  },
};
type Library = (typeof libraries)[keyof typeof libraries];

export interface List {
  /** The field that identifies a card, if there is one. */
  readonly key?: string;
  readonly isPlain?: boolean;
  readonly merge: object;
}

const votes = { "/cards/*/votes": "sum" };
export const lists: Record<string, List> = {
  "plain values": { isPlain: true, merge: {} },
  "objects without a key": { merge: {} },
  "elements with id": { key: "id", merge: votes },
  "elements with another key": { key: "slug", merge: { ...votes, "/cards": { by: "slug" } } },
};

export function cardOf({ key, isPlain }: List, text: string): any {
  return isPlain ? text : { ...(key && { [key]: `card-${text}` }), text, votes: 0 };
}

/** A board as every model shows it, apart from the defaults that vary. */
export function boardOf(list: List): any {
  return { name: "Home", note: "", credits: 100, cards: "abcdef".split("").map((text) => cardOf(list, text)) };
}

/** The fields whose defaults vary. */
export const DRAWN = ["code", "createdAt", "tag"];

export interface Model {
  readonly schema?: any;
  readonly migrate?: (old: any) => unknown;
  /** The board as the version before this model has stored it. */
  readonly old: any;
  readonly hasTags?: boolean;
}

function schemaOf(library: Library, list: List, own: { text?: any; board?: object; card?: object } = {}) {
  const { text = library.text() } = own;
  const identity = list.key && { [list.key]: library.text() };
  const card = list.isPlain ? text : library.object({ ...identity, text, votes: library.number(), ...own.card });
  const fields = { name: text, note: library.text(), credits: library.number(), cards: library.array(card) };
  return library.object({ ...fields, ...own.board });
}

function without(list: List, ofBoard: string[], ofCards: (string | undefined)[]) {
  const omit = (value: any, names: (string | undefined)[]) =>
    typeof value === "string"
      ? value
      : Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name)));
  const board = boardOf(list);
  return omit({ ...board, cards: board.cards.map((card: any) => omit(card, ofCards)) }, ofBoard) as any;
}

export const schemas: Record<string, (library: Library, list: List) => Model> = {
  "constant defaults": (library, list) => ({
    schema: schemaOf(library, list, {
      board: { credits: library.orElse(library.number(), 100) },
      card: { votes: library.orElse(library.number(), 0) },
    }),
    old: without(list, ["credits"], ["votes"]),
  }),

  "defaults that vary": (library, list) => ({
    schema: schemaOf(library, list, {
      board: {
        code: library.orElse(library.text(), () => randomUUID()),
        createdAt: library.orElse(library.number(), () => Date.now()),
      },
      // A patch of a list without ids replaces it, with the tags that its writer has read. derived-lists.test.ts has such tags.
      card: list.key === undefined ? {} : { tag: library.orElse(library.text(), () => randomUUID()) },
    }),
    old: boardOf(list),
    hasTags: list.key !== undefined,
  }),

  "tidied input": (library, list) => ({
    schema: schemaOf(library, list, { text: library.trimmed() }),
    old: { ...boardOf(list), name: " Home " },
  }),

  "a migration": (library, list) => ({
    schema: schemaOf(library, list),
    migrate: ({ title, name = title, cards, ...rest }) => ({
      ...rest,
      name,
      cards: cards.map((card: any) => (list.isPlain ? card : { ...cardOf(list, card.text), ...card })),
    }),
    old: { ...without(list, ["name"], [list.key ?? "votes"]), title: "Home" },
  }),

  "a migration of each card": (library, list) => {
    const renamed = (card: any, from: string, to: string) => {
      const { [from]: text, ...rest } = card;
      return { ...rest, [to]: text };
    };
    const board = boardOf(list);
    return {
      schema: schemaOf(library, list),
      migrate: (old) => ({
        ...old,
        cards: old.cards.map((card: any) => (list.isPlain ? card.label : renamed(card, "label", "text"))),
      }),
      old: {
        ...board,
        cards: board.cards.map((card: any) => (list.isPlain ? { label: card } : renamed(card, "text", "label"))),
      },
    };
  },
};
