/** With `initial`, the compiler knows that a change never gets undefined (I926). */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import type { DocumentCollection, Documents, DocumentsOptions, Kvorum } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";

interface Flight {
  seats: number;
  names: string[];
}
const initial: Flight = { seats: 100, names: [] };
const book = (flight: Flight): Flight => ({ ...flight, seats: flight.seats - 1 });

export async function ofTheBucket(kv: Kvorum): Promise<[Documents<Flight>, DocumentCollection<Flight>]> {
  const flights = kv.session().documents<Flight>("flights", { initial: { seats: 100, names: [] } });
  await flights.update("k", (flight) => (expectTypeOf(flight).toEqualTypeOf<Flight>(), flight));
  await flights.update("k", book, { ttl: 60 });
  await flights.collection("k").update("a", book);
  expectTypeOf((await flights.get("k"))?.value).toEqualTypeOf<Flight | undefined>();
  expectTypeOf(kv.documents("counts", { initial: { n: 0 } })).toEqualTypeOf<Documents<{ n: number }, never>>();
  // @ts-expect-error: not a flight
  kv.documents<Flight>("flights", { initial: { seats: 100 } });
  // Code that copes with undefined takes such documents too.
  return [flights, flights.collection("k")];
}

export async function ofOneUpdate(kv: Kvorum, maybe: Flight | undefined): Promise<Documents<Flight, never>> {
  const flights = kv.documents<Flight>("flights");
  await flights.update("k", (flight) => (expectTypeOf(flight).toEqualTypeOf<Flight>(), flight), { initial });
  await flights.collection("k").update("a", book, { initial, ttl: 60 });
  await flights.update("k", (flight) => (expectTypeOf(flight).toEqualTypeOf<Flight | undefined>(), initial), {
    ttl: 60,
  });
  // @ts-expect-error: the key may be missing
  await flights.update("k", book);
  // @ts-expect-error: the same
  await flights.collection("k").update("a", book);
  // @ts-expect-error: there may be no initial value
  await flights.update("k", book, { initial: maybe });
  // @ts-expect-error: the same
  await kv.documents<Flight>("flights", { initial: maybe }).update("k", book);
  // @ts-expect-error: not a flight
  await flights.update("k", book, { initial: { seats: "100", names: [] } });
  // @ts-expect-error: its updates may get undefined
  return flights;
}

export function withSchema(kv: Kvorum, options: DocumentsOptions<Flight>): void {
  const schema = z.object({ state: z.enum(["open", "shut"]), names: z.array(z.string()) });
  const doors = kv.documents("doors", { schema, initial: { state: "open", names: [] } });
  expectTypeOf(doors).toEqualTypeOf<Documents<z.infer<typeof schema>, never>>();
  expectTypeOf(kv.documents("doors", { schema })).toEqualTypeOf<Documents<z.infer<typeof schema>>>();
  expectTypeOf(kv.documents("flights", options)).toEqualTypeOf<Documents<Flight>>();
  // @ts-expect-error: the schema determines the type, and `initial` does not widen it
  kv.documents("doors", { schema, initial: { state: "ajar", names: [] } });
}

test("a fake takes documents with an initial value", async () => {
  await using kv = await openFake();
  const flights = kv.documents("flights", { initial });
  await kv.injectConflict(flights, "k", [initial]);
  expect((await flights.update("k", book)).value.seats).toBe(99);
});
