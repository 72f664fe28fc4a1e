/** What the compiler knows about questions, answers and conflicts. */
import { expect, expectTypeOf, test } from "vitest";
import { ConflictError, json, resolvers } from "@kvorum/client";
import type { Answers, Bucket, Question, Unmerged, UnmergedPath } from "@kvorum/client";
import { fake, rejection } from "./support.js";

interface Todo {
  id: string;
  done: boolean;
}
interface List {
  title: string;
  size?: { "w/h": number };
  todos: Todo[];
  votes: Record<string, number>;
  extra: unknown;
}
interface Tree {
  name: string;
  left?: Tree;
  children: Tree[];
}
type Json = null | string | number | Json[] | { [name: string]: Json };

export function narrowing(q: Question<List>, tree: Question<Tree>, free: Question<Json>): UnmergedPath[] {
  if (q.path === "/title") expectTypeOf(q.candidates[0]!.value).toEqualTypeOf<string>();
  if (q.path === "/size/w~1h") expectTypeOf(q.ancestor?.value).toEqualTypeOf<number | undefined>();
  if (q.path === "/votes/ada") expectTypeOf(q.candidates[0]!.value).toEqualTypeOf<number | undefined>();
  if (q.path === "/todos") expectTypeOf(q.candidates[0]!.value).toEqualTypeOf<Todo[] | (string | number)[]>();
  if (q.path === "/todos/id=a/done") expectTypeOf(q.candidates[0]!.value).toEqualTypeOf<boolean | Todo | undefined>();
  if (q.path === "/extra/a") expectTypeOf(q.candidates[0]!.value).toBeUnknown();
  if (tree.path === "/left/left/name") expectTypeOf(tree.candidates[0]!.value).toEqualTypeOf<string>();
  // @ts-expect-error no such path
  if (q.path === "/titel") return [];
  expectTypeOf<Question>().toEqualTypeOf<UnmergedPath>();
  return [q, tree, free];
}

export function answering(q: Question<List>, built: Record<string, unknown>): Answers<List>[] {
  expectTypeOf({ "/any": 1 }).toExtend<Answers>();
  return [
    { "/title": "a", "/size": undefined, "/todos/id=a/done": true, "/todos": ["b", "a"] },
    { [q.path]: q.candidates[0]?.value },
    built,
  ];
}

// @ts-expect-error another type
export const mistyped: Answers<List> = { "/title": 1 };
// @ts-expect-error no such path
export const misspelled: Answers<List> = { "/titel": "a" };

export function asReleased<T>(caught: unknown, typed: ConflictError<List>, generic: ConflictError<T>): Unmerged[] {
  if (caught instanceof ConflictError) {
    expectTypeOf(caught.paths).toEqualTypeOf<readonly UnmergedPath[]>();
    expectTypeOf(caught.merged).toBeUnknown();
    const narrowed: ConflictError<List> = caught;
    return [narrowed];
  }
  const all: ConflictError[] = [typed, generic];
  const wider: ConflictError<{ title: string }> = typed;
  void [
    typed.merged as List,
    generic.merged as T,
    all[0] as ConflictError<List>,
    typed.paths[0]?.ancestor?.value as string,
  ];
  return [...all, wider, generic];
}

export const widened = (lists: Bucket<List>): Pick<Bucket<unknown>, "isConflict"> => lists;

test("a bucket recognises its own conflicts, and types them", async () => {
  const kv = await fake();
  const lists = kv.bucket("lists", { codec: json<{ title: string }>(), resolve: resolvers.threeWay() });
  await kv.injectConflict(lists, "k", [{ title: "a" }, { title: "b" }]);
  const error: unknown = await rejection(lists.get("k"));
  expect(kv.bucket("others", { codec: json() }).isConflict(error)).toBe(false);
  if (!lists.isConflict(error)) throw error;
  expectTypeOf(error.merged?.title).toEqualTypeOf<string | undefined>();
  expectTypeOf(error.siblings[0]!.value.title).toBeString();
  expectTypeOf(error.paths[0]!.path).toEqualTypeOf<"" | "/title">();
});
