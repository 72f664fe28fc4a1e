// tier: more
/**
 * I1520: the features that the guides recommend work together. The same stories run for each schema, kind of list, way to write and
 * state of the document. What they expect does not depend on any of those: it is the users' changes, applied to a plain value.
 */
// oxlint-disable typescript/no-explicit-any -- each model has a shape of its own
import { afterAll, describe, expect, test } from "vitest";
import { Rng } from "@kvorum/core";
import { openFake } from "@kvorum/client/testing";
import { count } from "../../../../core/test/counts.js";
import { pairsFor, type Change } from "./changes.js";
import { boardOf, DRAWN, libraries, lists, schemas, type List, type Model } from "./models.js";

const SEED = 1;
/** For each combination. The long run has all of them. */
const PAIRS = count(2, Infinity);

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

/** A user who has the board open. */
interface User {
  /** Resolves to the board that the write has returned, if it returns one. */
  write(change: Change): Promise<any>;
  close?(): Promise<void>;
}

async function editorOf(boards: any, key: string) {
  let wake = (): void => {};
  const editor = boards.edit(key, { delay: "1m", onChange: () => wake() });
  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) await new Promise<void>((resolve) => (wake = resolve));
  };
  await until(() => editor.status !== "loading" || editor.error !== undefined);
  return { editor, until };
}

const ways: Record<string, (boards: any, key: string) => Promise<User>> = {
  async "a put with a context"(boards, key) {
    const { value, context } = await boards.get(key);
    return { write: (change) => boards.put(key, change.apply(value), { context }).then(() => undefined) };
  },
  async update(boards, key) {
    return { write: async (change) => (await boards.update(key, change.apply)).value };
  },
  async patch(boards, key) {
    const patchOf = async (change: Change) => {
      const board = (await boards.get(key))?.value ?? boards.initial;
      const patch = change.patch(board);
      // A patch that assigns the cards sets the tags that it has read. Those are changes, unless they were stored.
      return "cards" in patch && boards.hasTags ? change.patch((await boards.patch(key, {})).value) : patch;
    };
    return { write: async (change) => (await boards.patch(key, await patchOf(change))).value };
  },
  async "an editor"(boards, key) {
    const { editor } = await editorOf(boards, key);
    return {
      write(change) {
        editor.set(change.apply(editor.value));
        return editor.flush();
      },
      close: () => editor.close(),
    };
  },
};

async function withConflict(raw: any, key: string): Promise<void> {
  const { value, context } = await raw.get(key);
  for (const note of ["soon", "later"]) await raw.put(key, { ...value, note }, { context, idempotencyKey: key + note });
}

/** `raw`: the bucket without a schema. */
const states: Record<string, (board: { raw: any; boards: any; key: string; old: any }) => Promise<unknown>> = {
  missing: async () => {},
  old: ({ raw, key, old }) => raw.put(key, old),
  current: ({ boards, key }) => boards.put(key, boards.initial),
  "old, in conflict": ({ raw, key, old }) => raw.put(key, old).then(() => withConflict(raw, key)),
  "current, in conflict": ({ raw, boards, key }) => boards.put(key, boards.initial).then(() => withConflict(raw, key)),
};

function withoutDrawn(board: any): any {
  return JSON.parse(JSON.stringify(board, (name, value) => (DRAWN.includes(name) ? undefined : value)));
}

const models: [string, (list: List) => Model][] = [["no schema", (list) => ({ old: boardOf(list) })]];
for (const [name, modelOf] of Object.entries(schemas))
  for (const [libraryName, library] of Object.entries(libraries))
    models.push([`${name} in ${libraryName}`, (list) => modelOf(library, list)]);

let made = 0;

describe.each(models)("%s", (modelName, modelOf) => {
  describe.each(Object.entries(lists))("%s", (listName, list) => {
    const { old, hasTags, ...model } = modelOf(list);
    const bucket = `boards-${made++}`;
    const initial = boardOf(list);
    const merge = { "/credits": "sum", ...list.merge };
    const boards: any = Object.assign(kv.documents(bucket, { ...model, merge, initial } as any), { initial, hasTags });
    const raw = kv.documents(bucket, { merge } as any);

    async function boardIn(state: string) {
      const key = `board-${made++}`;
      await states[state]!({ raw, boards, key, old });
      const conflicts = state.endsWith("conflict") ? ["/note"] : [];
      const note = conflicts.length > 0 ? ((await raw.get(key)) as any).value.note : "";
      /** The board has exactly these changes and no new conflict, and two reads agree. */
      const expectChanges = async (story: string, ...changes: Pick<Change, "apply">[]) => {
        const { value, questions } = await boards.get(key);
        const expected = changes.reduce((board, { apply }) => apply(board), { ...initial, note });
        const paths = questions.map(({ path }: any) => path);
        expect(paths, `${story}: the conflicts`).toEqual(conflicts);
        expect(withoutDrawn(value), story).toEqual(expected);
        expect((await boards.get(key)).value, `${story}: a second read`).toEqual(value);
        return value;
      };
      return { key, expectChanges };
    }

    describe.each(Object.keys(states))("a document that is %s", (state) => {
      // A put with a context needs a document.
      const names = Object.keys(ways).filter((way) => state !== "missing" || !way.includes("context"));

      test.each(names)("keeps the changes of two users: %s", async (way) => {
        const rng = new Rng(SEED).fork([modelName, listName, state, way].join());
        const left = pairsFor(list);
        for (let round = 0; round < PAIRS && left.length > 0; round++) {
          const [first, second] = left.splice(rng.below(left.length), 1)[0]!;
          const otherWay = names[rng.below(names.length)]!;
          const story = `${first.name} by ${way}, and ${second.name} by ${otherWay}`;
          const { key, expectChanges } = await boardIn(state);
          const ada = await ways[way]!(boards, key);
          const bob = await ways[otherWay]!(boards, key);

          const isAtOnce = [way, otherWay].every((each) => each !== "patch") && rng.chance(0.5);
          if (isAtOnce) {
            await Promise.all([ada.write(first), bob.write(second)]);
            await expectChanges(`${story} at once`, first, second);
          } else {
            const returned = await ada.write(first);
            const before = await expectChanges(`only the first of: ${story}`, first);
            expect(returned ?? before, `${story}: the first result`).toEqual(before);
            const last = await bob.write(second);
            const after = await expectChanges(story, first, second);
            expect(last ?? after, `${story}: the second result`).toEqual(after);
            expect([after.code, after.createdAt], story).toEqual([before.code, before.createdAt]);
          }
          await Promise.all([ada.close?.(), bob.close?.()]);

          // The next write goes on from there, and changes nothing else.
          const merged = (await boards.get(key)).value;
          await boards.update(key, (board: any) => ({ ...board, credits: board.credits + 10 }));
          expect((await boards.get(key)).value, `${story}: the next write`).toEqual({
            ...merged,
            credits: merged.credits + 10,
          });
        }
      });

      test("gets typed text as it was typed, while another user edits", async () => {
        const { key, expectChanges } = await boardIn(state);
        const { editor, until } = await editorOf(boards, key);
        const withText = (card: any, text: string) => (list.isPlain ? text : { ...card, text });
        const textOf = (card: any): string => card.text ?? card;
        const typing = (typed: string) => (board: any) => ({
          ...board,
          name: board.name + typed,
          cards: board.cards.with(1, withText(board.cards[1], textOf(board.cards[1]) + typed)),
        });
        const spending = (board: any) => ({ ...board, credits: board.credits - 1 });
        // An autosave follows each space.
        for (const [at, typed] of [" ", "more ", "milk"].entries()) {
          editor.set(typing(typed)(editor.value));
          await editor.flush();
          await boards.update(key, spending);
          await until(() => editor.value.credits === 99 - at);
        }
        await editor.close();
        const changes = [typing(" more milk"), spending, spending, spending];
        await expectChanges("typing", ...changes.map((apply) => ({ apply })));
      });
    });
  });
});
