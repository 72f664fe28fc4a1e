/** DynamoDB's tables on the Data page. The cluster has the data of sample.ts. */
import { expect, test } from "vitest";
import { openConsole } from "../support/browser.js";
import type { Cluster } from "../support/cluster.js";
import { callTable } from "./items.js";
import { openTable } from "./scenes.js";

export function testTablePages(cluster: () => Cluster): void {
  test("a table appears by its name, with its definition and its items", async () => {
    const opened = await openConsole(cluster().node(2), "/data");
    const { page } = opened;
    await openTable(page);
    await page.getByText("artist (string), sorted by track (number)").waitFor();
    await page.getByRole("link", { name: "Miles Davis" }).first().click();
    await expect
      .poll(() => page.locator(".items td:nth-child(2)").allTextContents(), { timeout: 20_000 })
      .toEqual(["1", "3", "10"]);
    await opened.check();
    await page.getByRole("link", { name: "10", exact: true }).click();
    await page.getByRole("heading", { name: "Music/Miles Davis › 10" }).waitFor();
    await page.getByText("all agree").waitFor();
    await opened.picture("data-table-item-light");
    await opened.check();
    await page.context().close();
  });

  test("Find takes the name of a table, and shows sort keys that are numbers as numbers", async () => {
    await cluster().node(2).http.put("/v1/kv/seats/Miles%20Davis", "1a");
    const { page } = await openConsole(cluster().node(2), "/data?find=Miles Davis");
    const find = (text: string) => page.goto(page.url().replace(/#.*/, `#/data?find=${text}`));
    await expect.poll(() => page.locator(".sorts a").allTextContents(), { timeout: 20_000 }).toEqual(["1", "3", "10"]);
    await find("Music/Miles Davis");
    await page.getByText("Blue in Green").waitFor();
    // Listing every bucket takes long on a busy machine.
    await page.route(/v1\/kv\/.*within=/, (route) => route.fulfill({ json: { keys: [], cursor: null } }));
    await find("Music/Nobody");
    await page.getByText("has this name").waitFor();
    expect(await page.getByText("Write the first value").count()).toBe(0);
    await page.context().close();
  });

  test("a partition key that is a number is found by its value", async () => {
    const node = cluster().node(1);
    const TableName = "Invoices";
    await callTable(node, "CreateTable", {
      TableName,
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "N" }],
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    });
    for (const N of ["1042", "7"])
      await callTable(node, "PutItem", { TableName, Item: { id: { N }, scan: { B: "" } } });
    const opened = await openConsole(node, "/data?find=Invoices/1042.0");
    const { page } = opened;
    await page.getByRole("row", { name: "1042 (no bytes)" }).waitFor();
    await page.getByRole("link", { name: "All items" }).click();
    const field = page.getByRole("textbox", { name: "id is" });
    await field.fill("seven");
    await page.getByText("No item has such a key").waitFor();
    await field.fill("7");
    await page.getByRole("row", { name: /^7 / }).waitFor();
    expect(await page.locator(".items tbody tr").count()).toBe(1);
    await opened.check();
    await callTable(node, "DeleteTable", { TableName });
    await page.context().close();
  });

  test("the items of an available table are shown as SDKs see them", async () => {
    const node = cluster().node(0);
    await callTable(node, "CreateTable", {
      TableName: "Carts",
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
      Tags: [{ Key: "kvorum:writes", Value: "available" }],
    });
    const { bucket } = await node.http.json<{ bucket: string }>("/v1/tables/Carts");
    const decide = async (id: string, context: string | null, more?: object): Promise<string> => {
      const result = more ? { value: JSON.stringify({ id: { S: id }, ...more }) } : { delete: true };
      const answer = await fetch(`${node.http.url}/v1/conflicts/${bucket}/${id}/resolve`, {
        method: "POST",
        body: JSON.stringify({ context, ...result }),
      });
      return ((await answer.json()) as { context: string }).context;
    };
    for (const [id, last] of Object.entries({ both: { pen: { N: "2" } }, gone: undefined })) {
      const read = await decide(id, null, {});
      await decide(id, read, { ink: { N: "1" } });
      await decide(id, read, last);
    }
    const opened = await openConsole(node, `/data/${bucket}`);
    const { page } = opened;
    await page.getByRole("row", { name: /^both (1 2|2 1)$/ }).waitFor();
    await page.getByRole("row", { name: /^gone ?changed and deleted$/ }).waitFor();
    await opened.check();
    await page.getByRole("link", { name: "gone" }).click();
    await page.getByText("This item has 2 versions.").waitFor();
    await callTable(node, "DeleteTable", { TableName: "Carts" });
    await page.context().close();
  });

  test("a long attribute name leaves room for the values on a phone, and a deleted table is not shown as a bucket", async () => {
    const { http } = cluster().node(0);
    const name = "shippingAddressVerificationStatusUpdatedAt";
    const more = Array.from({ length: 11 }, (_, at) => [`a${at}`, { N: "0" }]);
    await callTable(cluster().node(0), "PutItem", {
      Item: { artist: { S: "Can" }, track: { N: "1" }, [name]: { S: "now" }, ...Object.fromEntries(more) },
    });
    const { buckets } = await http.json<{ buckets: { name: string; table?: string }[] }>("/v1/buckets");
    const bucket = buckets.find(({ table }) => table === "Music")?.name;
    const { page } = await openConsole(cluster().node(0), `/data/${bucket}/Can`, "phone");
    await page.getByText("These are 12 of 14 attributes").waitFor();
    await page.getByRole("link", { name: "1", exact: true }).click();
    const value = page.locator(".attributes").getByRole("cell", { name: "now" });
    expect((await value.boundingBox())?.width).toBeGreaterThan(150);
    await callTable(cluster().node(0), "DeleteTable", {});
    await page.reload();
    await page.getByText("This table does not exist any more").waitFor();
    await page.context().close();
  });
}
