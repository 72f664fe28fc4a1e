/**
 * The part of keep-data.mjs for releases from 0.4.0 on: an office that asks for tokens, with indexes, a grant key, an initial
 * value, a raced delete, a discarded value and a backup that builds on another. A shop has a link with a prefix and a read-only
 * one to it, and each site ends with writes that the other lacks. stored-narrow.test.ts opens them.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { found, officeContent, signedIn } from "./narrow.mjs";
import { send } from "./sites.mjs";

const OFFICE = 5;
const SHOP = 6;

/** Runs in a process with the release's package and clock, so it can use nothing else of this file. Returns a grant. */
async function write({ connect, json, signGrant }, { peer, token, grantKey }) {
  const kv = await connect([peer], { token });
  const indexes = { byStock: { paths: ["/stock"] }, byTag: { paths: ["/tags/*", "/stock"] } };
  await kv.configure("goods", { merge: { "/stock": "sum" }, indexes });
  await kv.configure("accounts", { consistency: "consistent", indexes: { byBalance: { paths: ["/balance"] } } });
  await kv.configure("chores", { ordered: true, indexes: { byDone: { paths: ["/done"], local: true } } });

  const goods = kv.documents("goods");
  await goods.put("ink", { stock: 6, tags: ["sale"] });
  await goods.put("lamp", { stock: 2, tags: [] });
  // Only the merge of the pen's siblings has less stock than the ink.
  await goods.put("pen", { stock: 10, tags: ["new", "sale"] });
  const pen = await goods.get("pen");
  for (const stock of [7, 8])
    await goods.put("pen", { ...pen.value, stock }, { context: pen.context, idempotencyKey: `pen ${stock}` });
  await kv.documents("goods", { initial: { stock: 100 } }).patch("counted", { increment: { "/stock": -1 } });

  const accounts = kv.consistentBucket("accounts", { codec: json() });
  for (const [name, balance] of Object.entries({ ada: 5, bob: 70, cy: -1 })) await accounts.put(name, { balance });
  for (const user of ["ada", "bob"])
    for (const [chore, done] of Object.entries({ dishes: false, laundry: true, [`call-${user}`]: false }))
      await kv.documents("chores").collection(user).put(chore, { done });

  const notes = kv.documents("notes");
  for (const key of ["red/plan", "blue/plan", "raced", "discarded"]) await notes.put(key, { title: "Trip" });
  const raced = await notes.get("raced");
  const disputed = await notes.get("discarded");
  await notes.put("raced", { title: "Oslo" }, { context: raced.context });
  await notes.delete("raced", { context: raced.context });
  for (const title of ["Rome", "Paris"])
    await notes.put("discarded", { title }, { context: disputed.context, idempotencyKey: title });
  await notes.patch("discarded", { title: "Bern" });
  await kv.close();

  const allow = [
    { bucket: "chores", key: "ada", rights: ["read", "write"] },
    { bucket: "notes", prefix: "red/", rights: ["read", "list"] },
  ];
  return await signGrant(grantKey, { user: "ada", ttl: "1h", allow });
}

/** `packageUrl`: the release's package `kvorum`. */
export async function narrow({ start, httpOf, peerOf, kvorum, node, cwd }, packageUrl) {
  const startOffice = () => start(OFFICE, "narrow/office", "--partitions", "64", "--auth");
  const startShop = () => start(SHOP, "narrow/shop", "--partitions", "64");
  let stopOffice = await startOffice();
  let stopShop = await startShop();
  const token = readFileSync(join(cwd, "narrow/office/admin-token"), "utf8").trim();
  const office = { url: `http://${httpOf(OFFICE)}`, token };
  const shop = { url: `http://${httpOf(SHOP)}` };
  const run = (site, ...args) => kvorum(...args, "--url", site.url, ...(site.token ? ["--token", site.token] : []));
  const put = (site, key, value) => send(site.url, "PUT", `kv/${key}`, value, signedIn(site));

  const links = { sales: ["--prefix", "shop7:"], prices: ["--read-only"] };
  await put(office, "sales/shop8:1", { sold: "ink" });
  await put(office, "prices/pen", { price: 2 });
  for (const [name, flags] of Object.entries(links)) {
    const invitation = run(office, "link", "invite", name, "--bucket", name, ...flags).trim();
    run(shop, "link", "add", name, "--to", office.url, "--link-token", invitation);
    run(shop, "link", "wait", name);
  }
  await stopShop();
  run(office, "backup", "--to", "narrow-place");

  const rights = ["--right", "read,list,write", "--bucket", "chores,notes"];
  const { grantKey } = JSON.parse(run(office, "token", "create", "app", "--grants", ...rights, "--json"));
  const [from, given] = [packageUrl, { peer: peerOf(OFFICE), token, grantKey }].map((each) => JSON.stringify(each));
  const program = `console.log(await (${String(write)})(await import(${from}), ${given}));`;
  const grant = node("--input-type=module", "--eval", program).trim();
  await put(office, "sales/shop7:1", { sold: "lamp" });
  await put(office, "sales/shop8:2", { sold: "ink" });
  await put(office, "prices/ink", { price: 5 });

  const content = await officeContent(office, { ...office, token: grant });
  assert.deepEqual(content.byStock, ["lamp", "pen", "ink", "counted"]);
  assert.deepEqual(content.open, ["call-ada", "dishes"]);
  assert.deepEqual(content.granted, { own: 200, foreign: 403, written: 403 });
  assert.equal(content.racedDelete.questions[0].path, "");
  assert.match(JSON.stringify(content.discarded), /Rome/);
  const { cursor } = await found(office, "goods/byStock", { limit: 1 });
  run(office, "backup", "--to", "narrow-place");
  await stopOffice("SIGKILL");

  stopShop = await startShop();
  await put(shop, "sales/shop7:2", { sold: "pen" });
  await stopShop("SIGKILL");
  const folders = { office: "narrow/office", shop: "narrow/shop", place: "narrow-place" };
  return { ...folders, calledAt: httpOf(OFFICE), token, grant, cursor, content };
}
