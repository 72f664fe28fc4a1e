/** I2832: on random models and values, the nodes' validator agrees with the library that has made the schema. */
// oxlint-disable typescript/no-explicit-any -- the models are built at run time
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { scope } from "arktype";
import Type from "typebox";
import Value from "typebox/value";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import { Rng } from "../../core/src/base/rng.js";
import { count } from "../../core/test/counts.js";
import { editOf } from "../src/options/bucket-change.js";
import { schemaValidator } from "../src/values/json-schema/validator.js";

/** The kinds of model that all libraries have. `self` is the whole model, and the members of `some` are optional. */
interface Builder<M = any> {
  string(min: number, max: number): M;
  pattern(pattern: RegExp): M;
  number(min: number, max: number): M;
  multiple(divisor: number): M;
  literal(value: string | number | boolean): M;
  null(): M;
  array(element: M, max: number): M;
  tuple(elements: M[]): M;
  record(member: M): M;
  object(all: Record<string, M>, some: Record<string, M>, isStrict: boolean): M;
  union(first: M, second: M): M;
  self(): M;
}
type Model = <M>(builder: Builder<M>) => M;
type Library = (model: Model) => { schema: any; accepts(value: unknown): boolean };

const mapped = (members: object, change: (member: any) => unknown, suffix = ""): any =>
  Object.fromEntries(Object.entries(members).map(([name, member]) => [name + suffix, change(member)]));

const LIBRARIES: Record<string, Library> = {
  Zod(model) {
    const schema: any = model<any>({
      string: (min, max) => z.string().min(min).max(max),
      pattern: (pattern) => z.string().regex(pattern),
      number: (min, max) => z.number().gt(min).lte(max),
      multiple: (divisor) => z.number().multipleOf(divisor),
      literal: (value) => z.literal(value),
      null: () => z.null(),
      array: (element, max) => z.array(element).max(max),
      tuple: (elements) => z.tuple(elements as any),
      record: (member) => z.record(z.string(), member),
      object: (all, some, isStrict) => (isStrict ? z.strictObject : z.object)({ ...all, ...mapped(some, z.optional) }),
      union: (first, second) => z.union([first, second]),
      self: () => z.lazy(() => schema),
    });
    return { schema, accepts: (value) => schema.safeParse(value).success };
  },
  Valibot(model) {
    const schema: any = model<any>({
      string: (min, max) => v.pipe(v.string(), v.minLength(min), v.maxLength(max)),
      pattern: (pattern) => v.pipe(v.string(), v.regex(pattern)),
      number: (min, max) => v.pipe(v.number(), v.gtValue(min), v.maxValue(max)),
      multiple: (divisor) => v.pipe(v.number(), v.multipleOf(divisor)),
      literal: (value) => v.literal(value),
      null: () => v.null(),
      array: (element, max) => v.pipe(v.array(element), v.maxLength(max)),
      tuple: (elements) => v.strictTuple(elements),
      record: (member) => v.record(v.string(), member),
      object: (all, some, isStrict) => (isStrict ? v.strictObject : v.object)({ ...all, ...mapped(some, v.optional) }),
      union: (first, second) => v.union([first, second]),
      self: () => v.lazy(() => schema),
    });
    return { schema: toStandardJsonSchema(schema), accepts: (value) => v.is(schema, value) };
  },
  ArkType(model) {
    const whole = model<any>({
      string: (min, max) => `${min} <= string <= ${max}`,
      pattern: (pattern) => pattern,
      number: (min, max) => `${min} < number <= ${max}`,
      multiple: (divisor) => `number % ${divisor}`,
      literal: (value) => JSON.stringify(value),
      null: () => "null",
      array: (element, max) => [[element, "[]"], "&", `unknown[] <= ${max}`],
      tuple: (elements) => elements,
      record: (member) => ({ "[string]": member }),
      object: (all, some, isStrict) => ({ ...all, ...mapped(some, (m) => m, "?"), ...(isStrict && { "+": "reject" }) }),
      union: (first, second) => [first, "|", second],
      self: () => "whole",
    });
    const schema = (scope({ whole } as any).export() as any).whole;
    return { schema, accepts: (value) => schema.allows(value) };
  },
  TypeBox(model) {
    const whole = model<any>({
      string: (minLength, maxLength) => Type.String({ minLength, maxLength }),
      pattern: (pattern) => Type.String({ pattern: pattern.source }),
      number: (exclusiveMinimum, maximum) => Type.Number({ exclusiveMinimum, maximum }),
      multiple: (multipleOf) => Type.Number({ multipleOf }),
      literal: (value) => Type.Literal(value),
      null: () => Type.Null(),
      array: (element, maxItems) => Type.Array(element, { maxItems }),
      tuple: (elements) => Type.Tuple(elements),
      record: (member) => Type.Record(Type.String(), member),
      object: (all, some, isStrict) =>
        Type.Object({ ...all, ...mapped(some, Type.Optional) }, isStrict ? { additionalProperties: false } : {}),
      union: (first, second) => Type.Union([first, second]),
      self: () => Type.Ref("Whole"),
    });
    const schema = Type.Cyclic({ Whole: whole }, "Whole");
    return { schema, accepts: (value) => Value.Check(schema, value) };
  },
};

const PATTERNS = [/^[a-z]+$/, /^(?=.*\d)[\w.-]{2,}$/, /b|^$/, /^(a|ab)(?<!b)-?\d*$/];
// Libraries differ in how they count the characters beyond 16 bits, so there are none.
const STRINGS = ["", "a", "ab", "a-1", "Zoë", "abcde"];
const NUMBERS = [-1, 0, 0.5, 1, 2, 3, 6, 1e-7, 150_000.02, 2 ** 40];

/**
 * Valibot and ArkType take an array for an object, which JSON Schema cannot say. So each object has a required member,
 * and a record stands only in the member `map`, which never gets an array.
 */
function randomModel(rng: Rng): Model {
  const object = (depth: number, tag = rng.pick(["x", "y", 1])): Model => {
    const [a, b, c, member] = Array.from({ length: 4 }, () => any(depth + 1)) as [Model, Model, Model, Model];
    const [isStrict, hasMap, isRecursive] = Array.from({ length: 3 }, () => rng.pick([true, false]));
    return (m) => {
      const some = {
        b: b(m),
        ...(hasMap ? { map: m.record(member(m)) } : { c: c(m) }),
        ...(isRecursive && { children: m.array(m.self(), 2) }),
      };
      return m.object({ a: a(m), tag: m.literal(tag) }, some, isStrict === true);
    };
  };
  const any = (depth: number): Model => {
    const min = rng.pick([1, 2]);
    const pattern = rng.pick(PATTERNS);
    const value = rng.pick(["a", 1, true]);
    const leaf = rng.pick<Model>([
      (m) => m.string(min, 3),
      (m) => m.pattern(pattern),
      (m) => m.number(min - 1, 3),
      (m) => m.multiple(min + 1),
      (m) => m.literal(value),
      (m) => m.null(),
    ]);
    const kind = depth > 2 ? "leaf" : rng.pick(["leaf", "leaf", "array", "tuple", "union", "object"]);
    if (kind === "leaf" || kind === "object") return kind === "leaf" ? leaf : object(depth + 1);
    const inner = any(depth + 1);
    if (kind === "array") return (m) => m.array(inner(m), 2);
    return kind === "tuple" ? (m) => m.tuple([leaf(m), inner(m)]) : (m) => m.union(leaf(m), inner(m));
  };
  const first = object(0, "x");
  const second = object(0);
  return rng.pick<Model>([first, (m) => m.union(first(m), second(m))]);
}

/** Draws values that match the model, except for a mistake now and then. */
function valuesOf(model: Model, rng: Rng): () => unknown {
  type Draw = () => unknown;
  const isRare = (): boolean => rng.pick(Array.from({ length: 25 }, (_, at) => at)) === 0;
  const orJunk = (draw: Draw) => () => (isRare() ? rng.pick([null, true, {}, [], ...STRINGS, ...NUMBERS]) : draw());
  const among = <T>(all: T[], fits: (each: T) => boolean) => orJunk(() => rng.pick(isRare() ? all : all.filter(fits)));
  const drawn = (members: Record<string, Draw>, isKept: () => boolean) =>
    Object.entries(members).flatMap(([name, draw]) => (isKept() ? [[name, draw()]] : []));
  let depth = 0;
  const whole: Draw = model<Draw>({
    string: (min, max) => among(STRINGS, ({ length }) => length >= min && length <= max),
    pattern: (pattern) => among(STRINGS, (each) => pattern.test(each)),
    number: (min, max) => among(NUMBERS, (each) => each > min && each <= max),
    multiple: (divisor) => among(NUMBERS, (each) => each % divisor === 0),
    literal: (value) => orJunk(() => value),
    null: () => orJunk(() => null),
    array: (element, max) => orJunk(() => Array.from({ length: isRare() ? max + 1 : rng.pick([0, 1, max]) }, element)),
    tuple: (elements) => orJunk(() => [...elements.map((draw) => draw()), 1].slice(0, isRare() ? rng.pick([1, 3]) : 2)),
    record: (member) => () => (isRare() ? 1 : { "a/b": member() }),
    object: (all, some) =>
      orJunk(() =>
        Object.fromEntries([
          ...drawn(all, () => !isRare()),
          ...drawn(some, () => rng.pick([true, false])),
          ...drawn({ other: () => 1 }, isRare),
        ]),
      ),
    union: (first, second) => () => rng.pick([first, second])(),
    self: () => () => (++depth > 6 ? null : whole()),
  });
  return () => {
    depth = 0;
    return whole();
  };
}

test.each(Object.entries(LIBRARIES))("I2832: the nodes judge values as %s does", (_, library) => {
  const verdicts = { true: 0, false: 0 };
  for (let seed = 1; seed <= count(30, 1_000); seed++) {
    const rng = new Rng(seed);
    const model = randomModel(rng);
    const made = library(model);
    const schema = JSON.stringify(editOf({ schema: made.schema }).schema);
    expect(schemaValidator.problemOf(schema), `seed ${seed}: ${schema}`).toBeUndefined();
    for (const value of Array.from({ length: 40 }, valuesOf(model, rng))) {
      const json = JSON.stringify(value);
      const isValid = schemaValidator.violationsOf(schema, json).length === 0;
      expect(isValid, `seed ${seed}: ${json} by ${schema}`).toBe(made.accepts(value));
      verdicts[`${isValid}`]++;
    }
  }
  expect(Math.min(verdicts.true, verdicts.false)).toBeGreaterThan(200);
});
