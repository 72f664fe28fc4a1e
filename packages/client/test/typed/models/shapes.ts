/** Random models, described without a library, with values for them, and the same model in each library. */
// oxlint-disable typescript/no-explicit-any -- the models are built at run time
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { z } from "zod";

const tidy = (text: string): string => text.trim().toLowerCase();
const cents = (n: number): number => n * 100;
const length = (text: string): number => text.length;
const texts = fc.constantFrom("a", " Ada@X ", "VIP", "vip", "");

/** `isStoredAsShown` is false for a transform that would change its own output, or reject it. */
export const leaves = {
  text: { values: texts, isStoredAsShown: true },
  integer: { values: fc.integer({ min: 0, max: 9 }), isStoredAsShown: true },
  colour: { values: fc.constantFrom("red", "blue"), isStoredAsShown: true },
  date: { values: fc.integer({ min: 0, max: 2e12 }).map((ms) => new Date(ms)), isStoredAsShown: true },
  bigint: { values: fc.constantFrom(5n, 2n ** 62n + 1n), isStoredAsShown: true },
  cents: { values: fc.integer({ min: 1, max: 9 }), isStoredAsShown: false },
  length: { values: texts, isStoredAsShown: false },
};

export type Shape =
  | { readonly kind: keyof typeof leaves }
  | { readonly kind: "list"; readonly of: Shape }
  | { readonly kind: "object"; readonly fields: Fields }
  | { readonly kind: "union"; readonly options: readonly Fields[] };
export type Fields = Readonly<Record<string, Field>>;
/** `flag` is a boolean with a default, and `code` a string with a random default. `tag` tells a union's options apart. */
export type Field = Shape | { kind: "optional"; of: Shape } | { kind: "flag" | "code" } | { kind: "tag"; is: string };

function shapes(depth: number, sharesNames: boolean): fc.Arbitrary<Shape> {
  const leaf = fc.constantFrom(...Object.keys(leaves)).map((kind) => ({ kind }) as Shape);
  if (depth === 0) return leaf;
  const tagged = (all: Fields[]): Fields[] =>
    all.map((each, at) => ({
      ...Object.fromEntries(Object.entries(each).map(([name, field]) => [sharesNames ? name : name + at, field])),
      tag: { kind: "tag", is: `t${at}` },
    }));
  return fc.oneof(
    { arbitrary: leaf, weight: 3 },
    shapes(depth - 1, sharesNames).map((of): Shape => ({ kind: "list", of })),
    fields(depth - 1, sharesNames).map((each): Shape => ({ kind: "object", fields: each })),
    fc
      .tuple(fields(depth - 1, sharesNames), fields(depth - 1, sharesNames))
      .map((each): Shape => ({ kind: "union", options: tagged(each) })),
  );
}

/** With `sharesNames`, the options of a union may have fields of the same name. */
export function fields(depth: number, sharesNames: boolean): fc.Arbitrary<Fields> {
  const field = fc.oneof(
    { arbitrary: shapes(depth, sharesNames), weight: 3 },
    shapes(depth, sharesNames).map((of): Field => ({ kind: "optional", of })),
    fc.constantFrom<Field>({ kind: "flag" }, { kind: "code" }),
  );
  return fc.dictionary(fc.constantFrom("a", "b", "c", "d"), field, { minKeys: 1, noNullPrototype: true });
}

/** Valid inputs for a field. Each object in them also gets the fields of `extra`. */
export function valuesOf(field: Field, extra: object): fc.Arbitrary<unknown> {
  const objects = (all: Fields): fc.Arbitrary<unknown> =>
    fc
      .record(Object.fromEntries(Object.entries(all).map(([name, each]) => [name, valuesOf(each, extra)])))
      .map((value) => ({
        ...Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined)),
        ...extra,
      }));
  switch (field.kind) {
    case "list":
      return fc.array(valuesOf(field.of, extra), { maxLength: 3 });
    case "object":
      return objects(field.fields);
    case "union":
      return fc.oneof(...field.options.map(objects));
    case "optional":
      return fc.option(valuesOf(field.of, extra), { nil: undefined });
    case "flag":
      return fc.constantFrom(undefined, true, false);
    case "code":
      return fc.constantFrom(undefined, "mine");
    case "tag":
      return fc.constant(field.is);
    default:
      return leaves[field.kind].values;
  }
}

/** A random default. Its prefix lets a test ignore the rest. */
const code = (): string => `random ${Math.random()}`;
const mapped = (all: Fields, build: (field: Field) => any): any =>
  Object.fromEntries(Object.entries(all).map(([name, field]) => [name, build(field)]));

function inZod(field: any): any {
  const object = (all: Fields) => z.object(mapped(all, inZod));
  return {
    text: () => z.string().trim().toLowerCase(),
    integer: () => z.int(),
    colour: () => z.enum(["red", "blue"]),
    date: () => z.date(),
    bigint: () => z.bigint(),
    cents: () => z.number().transform(cents),
    length: () => z.string().transform(length),
    list: () => z.array(inZod(field.of)),
    object: () => object(field.fields),
    union: () => z.discriminatedUnion("tag", field.options.map(object)),
    optional: () => inZod(field.of).optional(),
    flag: () => z.boolean().default(false),
    code: () => z.string().default(code),
    tag: () => z.literal(field.is),
  }[(field as Field).kind]();
}

function inValibot(field: any): any {
  const object = (all: Fields) => v.object(mapped(all, inValibot));
  return {
    text: () => v.pipe(v.string(), v.trim(), v.toLowerCase()),
    integer: () => v.pipe(v.number(), v.integer()),
    colour: () => v.picklist(["red", "blue"]),
    date: () => v.date(),
    bigint: () => v.bigint(),
    cents: () => v.pipe(v.number(), v.transform(cents)),
    length: () => v.pipe(v.string(), v.transform(length)),
    list: () => v.array(inValibot(field.of)),
    object: () => object(field.fields),
    union: () => v.variant("tag", field.options.map(object)),
    optional: () => v.optional(inValibot(field.of)),
    flag: () => v.optional(v.boolean(), false),
    code: () => v.optional(v.string(), code),
    tag: () => v.literal(field.is),
  }[(field as Field).kind]();
}

function inArkType(field: any): any {
  const object = (all: Fields): any => type({ ...mapped(all, inArkType), "+": "delete" });
  return {
    text: () => type("string").pipe(tidy),
    integer: () => type("number.integer"),
    colour: () => type("'red' | 'blue'"),
    date: () => type("Date"),
    bigint: () => type("bigint"),
    cents: () => type("number").pipe(cents),
    length: () => type("string").pipe(length),
    list: () => inArkType(field.of).array(),
    object: () => object(field.fields),
    union: () => object(field.options[0]).or(object(field.options[1])),
    optional: () => inArkType(field.of).optional(),
    flag: () => type("boolean").default(false),
    code: () => type("string").default(code),
    tag: () => type.unit(field.is),
  }[(field as Field).kind]();
}

/** A Standard Schema that offers no more than it must: it is asynchronous, and reports only its first issue. */
function inNoLibrary(field: Field): StandardSchemaV1 {
  const { validate } = inValibot(field)["~standard"];
  const first = async (value: unknown) => {
    const { issues, value: output } = validate(value);
    return issues
      ? { issues: issues.slice(0, 1).map(({ message, path }: any) => ({ message, path })) }
      : { value: output };
  };
  return { "~standard": { version: 1, vendor: "none", validate: first } };
}

export const libraries: Record<string, (field: Field) => StandardSchemaV1> = {
  Zod: inZod,
  Valibot: inValibot,
  ArkType: inArkType,
  "no library": inNoLibrary,
};
