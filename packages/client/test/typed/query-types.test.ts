/** The compiler checks a query's paths and values against the type of the documents. */
import { expectTypeOf, test } from "vitest";
import type { Kvorum } from "@kvorum/client";

interface Ticket {
  subject: string;
  status: "open" | "closed";
  owner?: string;
  due: Date;
  minutes: number;
  tags: string[];
  customer: { city: string };
  lines: { sku: string; count: number }[];
}

async function queries(kv: Kvorum): Promise<void> {
  const tickets = kv.documents<Ticket>("tickets");
  tickets.find({
    where: {
      status: { $in: ["open"] },
      "customer.city": "Rome",
      "/old/name": 1,
      tags: { $all: ["vip"], $size: 1 },
      lines: { $elemMatch: { sku: "pen", count: { $gt: 1 } } },
      $or: [{ owner: null }, { due: { $lt: new Date() } }],
    },
    orderBy: ["-due", "customer.city"],
  });
  // @ts-expect-error a path that the type lacks
  tickets.find({ where: { "customer.town": "Rome" } });
  // @ts-expect-error a value that the field cannot have
  tickets.find({ where: { status: "opne" } });
  // @ts-expect-error an element needs $all
  tickets.find({ where: { tags: "vip" } });
  // @ts-expect-error a bound of another type
  void tickets.count({ where: { minutes: { $gt: "5" } } });
  // @ts-expect-error a path that the type lacks
  tickets.collection("acme").find({ orderBy: ["-craeted"] });
  // @ts-expect-error a path that the type lacks
  void kv.consistentBucket<Ticket>("tickets").deleteWhere({ where: { state: "open" } });

  const [chosen] = await tickets.find({ fields: ["subject", "customer.city"] }).toArray();
  expectTypeOf(chosen!.value).toEqualTypeOf<{ subject: string; customer: { city: string } }>();
  expectTypeOf(chosen!).not.toHaveProperty("context");
  expectTypeOf(await tickets.count({ where: { status: "open" } })).toBeNumber();
  const [group] = await tickets.count({ groupBy: ["owner"], sum: ["minutes"] });
  expectTypeOf(group!.group.owner).toEqualTypeOf<string | null>();
  expectTypeOf(group!.sum.minutes).toBeNumber();
  kv.documents("untyped").find({ where: { any: { $gt: 1 } }, orderBy: ["-any"] });
}

test("the queries above compile", () => {
  expectTypeOf(queries).toBeFunction();
});
