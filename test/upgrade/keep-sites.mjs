/**
 * The part of keep-data.mjs for releases from 0.3.0 on: a head office of three members and a shop of one, with a link,
 * open questions, and receipts in the journal. Each site ends with writes that the other lacks. stored-sites.test.ts opens them.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { add, contentAt, documentAt, edit, namedWrites, PATCH, send } from "./sites.mjs";

/** The members have the names n1 to n3, and the shop n4. */
const OFFICE = [1, 2, 3];
const SHOP = 4;
/** More than the receipts that a register keeps in its state. */
const TICKETS = 300;

export async function sites({ start, call, until, httpOf, peerOf, kvorumBeside, scratch }) {
  const [office, shop] = [1, SHOP].map((n) => `http://${httpOf(n)}`);
  const run = async (site, ...args) => (await kvorumBeside(...args, "--url", site)).stdout;
  const startShop = () => start(SHOP, "sites/shop", "--partitions", "64");
  const startOffice = async () => {
    const stops = [];
    for (const n of OFFICE) {
      const flags = n === 1 ? ["--partitions", "64"] : ["--seeds", peerOf(1)];
      stops.push(await start(n, `sites/n${n}`, "--gossip-interval", "200ms", ...flags));
    }
    await until(async () => {
      const { settled, members } = await call("GET", "cluster");
      return settled && members.filter(({ status }) => status === "up").length === OFFICE.length;
    });
    return (signal) => Promise.all(stops.map((stop) => stop(signal)));
  };
  const synced = () => run(shop, "link", "wait", "office");

  let stopOffice = await startOffice();
  let stopShop = await startShop();
  await send(office, "PUT", "buckets/shelf", { merge: { "/count": "sum" } });
  await send(office, "PUT", "buckets/tickets", { consistency: "consistent" });
  const token = join(scratch, "link.token");
  writeFileSync(token, await run(office, "link", "invite", "shop", "--bucket", "shelf"));
  await run(shop, "link", "add", "office", "--to", office, "--link-token-file", token);
  await edit(office, "shelf/title", { title: "Pen", price: 2 });
  await edit(office, "shelf/gone", { title: "Quill" });
  await add(office, "shelf/pen", 100);
  // Two puts that set a counter to one number count as one.
  for (const _ of [1, 2]) await send(office, "PUT", "kv/shelf/set", { count: 1 });
  await synced();

  // A question between the sites, which a later write carries on.
  await stopShop();
  await edit(office, "shelf/title", { title: "Biro" });
  await stopOffice();
  stopShop = await startShop();
  await edit(shop, "shelf/title", { title: "Ballpoint" });
  stopOffice = await startOffice();
  await synced();
  await edit(office, "shelf/title", { price: 3 });
  await synced();

  await stopShop();
  await add(office, "shelf/pen", 20);
  await send(office, "DELETE", "kv/shelf/gone");
  const firstTicket = await namedWrites.ticket(office);
  for (let at = 1; at < TICKETS; at++) {
    const headers = { "content-type": PATCH, "idempotency-key": `ticket ${at}` };
    await send(office, "PATCH", "kv/tickets/next", { increment: { "/n": 1 } }, headers);
  }
  await namedWrites.cart(office);
  for (const value of ["milk", "eggs", "rice"])
    await send(office, "PUT", "kv/carts/ada?w=all", value, { "kvorum-context": "current", "idempotency-key": value });
  const content = await contentAt(office);
  assert.deepEqual(content["shelf/title"].questions[0].candidates, ["Biro", "Ballpoint"]);
  await run(office, "backup", "--to", "sites-place");
  await stopOffice("SIGKILL");

  stopShop = await startShop();
  await add(shop, "shelf/pen", -3);
  assert.deepEqual((await documentAt(shop, "shelf/pen")).value, { count: 97 });
  await stopShop("SIGKILL");
  const folders = OFFICE.map((n) => `sites/n${n}`);
  return { folders, shop: "sites/shop", calledAt: httpOf(1), place: "sites-place", content, firstTicket };
}
