/** The routes through which `kvorum restore --table` copies a table's definition and items, on a real node (I974). */
import { expect, it } from "vitest";
import { useServedNodes } from "../served.js";

const served = useServedNodes();

async function send(method: string, path: string, document?: object) {
  const body = document && JSON.stringify(document);
  const reply = await fetch(`http://${served.nodes[0]?.httpAddress}/v1/tables/${path}`, { method, body });
  return { status: reply.status, ...JSON.parse(await reply.text()) };
}

const attribute = (name: string, type = "S") => [{ name, type }];
const index = (name: string, hash: object) => ({
  name,
  key: { hash, range: [] },
  projection: { type: "INCLUDE", attributes: ["x"] },
  capacity: { provisioned: { read: 1, write: 2 } },
});
const definition = {
  key: { hash: attribute("pk"), range: attribute("sk") },
  isAvailable: false,
  localIndexes: [
    {
      name: "local",
      key: { hash: attribute("pk"), range: attribute("l") },
      projection: { type: "ALL", attributes: [] },
    },
  ],
  globalIndexes: [index("global", attribute("g"))],
  ttlAttribute: "until",
  stream: "NEW_IMAGE",
  isProtected: false,
  encryptionKey: "alias/own",
  recoveryDays: 7,
  capacity: { provisioned: { read: 50, write: 60 }, warm: { read: 10 } },
  tableClass: "STANDARD_INFREQUENT_ACCESS",
  tags: { team: "shop" },
};
const keyOf = (pk: string) => ({ pk: { S: pk }, sk: { S: "s" } });

it("gives back each part of a definition, and changes a table in place", async () => {
  const { bucket } = await send("PUT", "Whole/definition", definition);
  expect(await send("GET", "Whole/definition")).toEqual({ status: 200, bucket, definition, building: [] });
  const { key, isAvailable, localIndexes } = definition;
  const bare = { key, isAvailable, localIndexes, globalIndexes: [], isProtected: true, capacity: {}, tags: {} };
  await send("PUT", "Whole/definition", bare);
  expect(await send("GET", "Whole/definition")).toEqual({ status: 200, bucket, definition: bare, building: [] });
  expect(await send("DELETE", "Whole")).toMatchObject({ status: 400, detail: expect.stringContaining("protected") });
  expect(await send("PUT", "Whole/definition", { ...bare, localIndexes: [] })).toMatchObject({ status: 409 });
});

it.each([
  ["no key", { key: { hash: [], range: [] } }],
  ["two types of one attribute", { globalIndexes: [index("global", attribute("pk", "N"))] }],
  ["two indexes of one name", { globalIndexes: [index("local", attribute("g"))] }],
  ["a kind that its tags contradict", { isAvailable: true, stream: undefined }],
  ["a stream on an available table", { isAvailable: true, tags: { "kvorum:writes": "available" } }],
  ["an unknown part", { bucket: "carts" }],
])("refuses a definition with %s", async (_, change) => {
  expect(await send("PUT", "Refused/definition", { ...definition, ...change })).toMatchObject({ status: 400 });
  expect(await send("GET", "Refused/definition")).toMatchObject({ status: 404 });
});

it.each(["consistent", "available"])(
  "refuses wrong writes alone, and can leave items as they are: %s",
  async (Value) => {
    const table = await served.table({ Tags: [{ Key: "kvorum:writes", Value }] });
    const put = (...items: object[]) => ({ versions: items.map((item) => ({ item })) });
    await send("POST", `${table}/restore`, { writes: [put(keyOf("a"))] });
    const writes = [
      put({ ...keyOf("a"), old: { N: "1" } }),
      put(keyOf("b")),
      put({ pk: { N: "1" } }),
      put(keyOf("c"), keyOf("d")),
      { delete: {} },
    ];
    const { refused } = await send("POST", `${table}/restore`, { writes, ifAbsent: true });
    expect(refused).toMatchObject([{ index: 2 }, { index: 3 }, { index: 4 }]);
    const { items } = await send("GET", `${table}/items`);
    expect(new Set(items)).toEqual(new Set([keyOf("a"), keyOf("b")]));
  },
);
