/**
 * What the compiler infers and refuses: the types of values come from the codec, and reads without a resolver return
 * siblings.
 */
import { expect, expectTypeOf, test } from "vitest";
import {
  json,
  resolvers,
  union,
  type Bucket,
  type Codec,
  type Counter,
  type Entry,
  type Kvorum,
  type Resolved,
  type Resolver,
  type Sibling,
  type Siblings,
} from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { z } from "zod";

interface Cart {
  readonly items: readonly string[];
}

declare const kv: Kvorum;
declare const resolving: Kvorum<true>;

/** The function is compiled but never called. */
const compiled = (_check: () => unknown): void => {};

test("a resolver may take the ancestor, and may be called without; a patch has the fields of the value", () => {
  compiled(() => {
    const own: Resolver<Cart> = (siblings, { ancestor }) => ancestor?.value ?? resolvers.threeWay()(siblings);
    expectTypeOf(own([])).toEqualTypeOf<Cart>();
    kv.bucket("c", { codec: json<Cart>(), resolve: (siblings, { ancestor }) => ancestor?.value ?? own(siblings) });
    const carts = kv.bucket("c", { codec: json<Cart>(), resolve: resolvers.threeWay({ rules: { "/items": "set" } }) });
    expectTypeOf(carts).toEqualTypeOf<Bucket<Cart>>();
    expectTypeOf(carts.patch("k", { add: { "/items": ["pen"] } })).resolves.toEqualTypeOf<Resolved<Cart>>();
    void carts.patch("k", { items: null });
    // @ts-expect-error A cart has no such field.
    void carts.patch("k", { item: [] });
  });
});

test("the type of a value comes from the codec, and the resolver gets it", () => {
  compiled(() => {
    const carts = kv.bucket("carts", {
      codec: json<Cart>(),
      resolve: resolvers.merge((a, b) => {
        expectTypeOf(a).toEqualTypeOf<Cart>();
        return { items: union(a.items, b.items) };
      }),
    });
    expectTypeOf(carts).toEqualTypeOf<Bucket<Cart>>();
    expectTypeOf(carts.get("k")).resolves.toEqualTypeOf<Resolved<Cart> | undefined>();
    expectTypeOf(carts.getSiblings("k")).resolves.toEqualTypeOf<Siblings<Cart> | undefined>();
    void carts.update("k", (cart) => {
      expectTypeOf(cart).toEqualTypeOf<Cart | undefined>();
      return { items: [...(cart?.items ?? []), "book"] };
    });
    kv.bucket("n", {
      codec: json<number>(),
      resolve: (siblings) => {
        expectTypeOf(siblings).toEqualTypeOf<readonly Sibling<number>[]>();
        return 1;
      },
    });
    expectTypeOf(kv.bucket("n", { codec: json<Counter>(), resolve: resolvers.counter() })).toEqualTypeOf<
      Bucket<Counter>
    >();
    expectTypeOf(kv.bucket("n", { codec: json<number>(), resolve: resolvers.lww() })).toEqualTypeOf<Bucket<number>>();
    expectTypeOf(kv.bucket("n", { codec: json<string[]>(), resolve: resolvers.union() })).toEqualTypeOf<
      Bucket<string[]>
    >();
    expectTypeOf(kv.bucket("n", { codec: json<Cart>(), resolve: resolvers.fields() })).toEqualTypeOf<Bucket<Cart>>();
  });
});

test("the types are also inferred from an options object that was created earlier", () => {
  compiled(() => {
    for (const resolve of [resolvers.lww(), resolvers.manual()]) {
      const options = { codec: json<Cart>(), resolve };
      expectTypeOf(kv.bucket("carts", options)).toEqualTypeOf<Bucket<Cart>>();
    }
    const merging = { codec: json<Cart>(), resolve: resolvers.merge<Cart>((a) => a) };
    expectTypeOf(kv.bucket("carts", merging)).toEqualTypeOf<Bucket<Cart>>();
  });
});

test("without a resolver a read returns siblings, which cannot be used as one value", () => {
  compiled(async () => {
    const carts = kv.bucket("carts", { codec: json<Cart>() });
    expectTypeOf(carts).toEqualTypeOf<Bucket<Cart, Siblings<Cart>>>();
    const found = await carts.get("k");
    expectTypeOf(found).toEqualTypeOf<Siblings<Cart> | undefined>();
    // @ts-expect-error there may be several values
    void found?.value;
    // @ts-expect-error siblings are a list
    void found?.siblings.value;
    expectTypeOf(found?.siblings[0]?.value).toEqualTypeOf<Cart | undefined>();
    expectTypeOf(await carts.get("k", { resolve: resolvers.lww() })).toEqualTypeOf<Resolved<Cart> | undefined>();
    const [first] = await carts.getMany(["k"]);
    // @ts-expect-error `ok` must be checked first
    void first?.found;
    if (first?.ok === true) expectTypeOf(first.found).toEqualTypeOf<Siblings<Cart> | undefined>();
  });
});

test("a resolver of the client applies to all its buckets, whose reads then return one value", () => {
  compiled(async () => {
    expectTypeOf(await resolving.bucket("n", { codec: json<Cart>() }).get("k")).toEqualTypeOf<
      Resolved<Cart> | undefined
    >();
    expectTypeOf(openFake({ resolve: resolvers.lww() })).resolves.toExtend<Kvorum<true>>();
    // @ts-expect-error a resolver for all buckets must accept every type of value
    void openFake({ resolve: resolvers.max<number>() });
  });
});

test("a schema defines the type, and other values do not compile", () => {
  const user = z.object({ name: z.string(), born: z.coerce.date(), age: z.int().default(0) });
  compiled(() => {
    const users = kv.bucket("users", { codec: json(user) });
    type User = z.output<typeof user>;
    expectTypeOf(users).toEqualTypeOf<Bucket<User, Siblings<User>, z.input<typeof user>>>();
    void users.put("u", { name: "Ada", born: new Date(0), age: 36 });
    // @ts-expect-error a field without a default is missing
    void users.put("u", { born: new Date(0), age: 36 });
    // @ts-expect-error a field has another type
    void users.put("u", { name: 1, born: new Date(0), age: 36 });
    // @ts-expect-error the schema's output is not a valid input, so the value could not be read again
    json(z.string().transform((text) => text.length));
    // @ts-expect-error not a schema
    json({ name: "string" });
    // @ts-expect-error a resolver for another type of value
    kv.bucket("users", { codec: json(user), resolve: resolvers.max<number>() });
  });
  expect(json(user).contentType).toBe("application/json");
});

test("options have types", () => {
  compiled(() => {
    const carts = kv.bucket("carts", { codec: json<Cart>(), resolve: resolvers.lww() });
    const cart: Resolved<Cart> | undefined = undefined as Resolved<Cart> | undefined;
    void carts.delete("k", { context: cart?.context, w: "all", sloppy: false, timeout: 100 });
    void carts.get("k", { r: 2, hedge: 10, signal: AbortSignal.timeout(10), writeBack: true });
    // @ts-expect-error this quorum does not exist
    void carts.get("k", { r: "most" });
    // @ts-expect-error a read has no context
    void carts.get("k", { context: "x" });
    expectTypeOf(kv.bucket<Cart>("carts", { resolve: resolvers.lww() })).toEqualTypeOf<typeof carts>();
    expectTypeOf(kv.bucket<Cart>("carts")).toEqualTypeOf(kv.bucket("carts", { codec: json<Cart>() }));
    expectTypeOf(kv.consistentBucket<Cart>("c")).toEqualTypeOf(kv.consistentBucket("c", { codec: json<Cart>() }));
    expectTypeOf(kv.consistentBucket("c", { ttl: 5 })).toEqualTypeOf(kv.consistentBucket<unknown>("c"));
    const mine: Codec<number> = { contentType: "x/y", encode: () => new Uint8Array(), decode: () => 1 };
    const resolver: Resolver<number> = (siblings) => siblings.length;
    expectTypeOf(kv.bucket("n", { codec: mine, resolve: resolver })).toEqualTypeOf<Bucket<number>>();
  });
});

test("the rows of putMany may have a field `sort` of their own, but a sort key is a string", () => {
  interface Row extends Entry<number> {
    readonly sort: number;
  }
  compiled(() => {
    const counts = kv.bucket("counts", { codec: json<number>() });
    const rows: Row[] = [{ key: "k", value: 1, sort: 3 }];
    void counts.putMany(rows);
    void counts.putMany([{ key: "k", value: 1, sort: "a" }]);
    void counts.batch([{ op: "put", key: "k", value: 1, sort: "a" }]);
    // @ts-expect-error a sort key is a string
    void counts.putMany([{ key: "k", value: 1, sort: 3 }]);
  });
});
