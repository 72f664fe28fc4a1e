/** The shop's web server. It keeps nothing itself, so several can serve the same customers if they share the secret. */
import { fileURLToPath } from "node:url";
import { bytes, KvorumError } from "@kvorum/client";
import { KvorumStore } from "@kvorum/client/express-session";
import express, { type ErrorRequestHandler, type Express, type Request, type Router } from "express";
import session from "express-session";
import { catalogue } from "./catalogue.js";
import { followCart, followOrders, followStock, type Show } from "./live.js";
import { Refusal, type Shop } from "./shop.js";

declare module "express-session" {
  interface SessionData {
    name: string;
  }
}

const SESSIONS = { bucket: "shop-sessions", prefix: "sess:", consistent: true };
const DAY_MS = 24 * 3_600_000;

/** `more`: routes that need no session. */
export function shopApp(shop: Shop, secret: string, more: Router): Express {
  const store = new KvorumStore({ client: shop.kv, ...SESSIONS });
  const cookie = { sameSite: "strict", maxAge: DAY_MS } as const;
  return express()
    .use(express.static(fileURLToPath(new URL("../../src/shop/public", import.meta.url))))
    .use(express.json(), more)
    .use(session({ store, secret, cookie, resave: false, saveUninitialized: false }))
    .post("/api/accounts", async (request, response) => {
      const { name, password } = credentialsOf(request);
      await shop.signUp(name, password);
      await beginSession(request, name);
      response.status(201).json({ name });
    })
    .post("/api/session", async (request, response) => {
      const { name, password } = credentialsOf(request);
      await shop.signIn(name, password);
      await beginSession(request, name);
      response.json({ name });
    })
    .delete("/api/session", (request, response, next) => {
      request.session.destroy((error) => (error ? next(error) : response.json({})));
    })
    .post("/api/cart", async (request, response) => {
      const { sku, by } = (request.body ?? {}) as { sku?: unknown; by?: unknown };
      const product = catalogue.find((each) => each.sku === sku);
      if (product === undefined || (by !== 1 && by !== -1)) throw new Refusal(400, "Send a sku, and by: 1 or -1.");
      await shop.changeCart(customerOf(request), { [product.sku]: by });
      response.json({});
    })
    .post("/api/cart/two-devices", async (request, response) => {
      await shop.changeCartTwice(customerOf(request), { pencil: 1, ink: 1 }, { pencil: 1, notebook: 1 });
      response.json({});
    })
    .post("/api/orders", async (request, response) => {
      response.status(201).json(await shop.checkOut(customerOf(request)));
    })
    .get("/api/live", (request, response) => {
      const { name } = request.session;
      const closed = new AbortController();
      const { signal } = closed;
      const show: Show = (part, state) => response.write(`data: ${JSON.stringify({ [part]: state })}\n\n`);
      response
        .on("close", () => closed.abort())
        .set({ "Content-Type": "text/event-stream", "Cache-Control": "no-store" });
      response.write("retry: 500\n\n");
      show("catalogue", catalogue);
      show("name", name ?? null);
      const parts = [followStock(shop, show, signal)];
      if (name !== undefined)
        parts.push(
          followCart(shop, name, show, signal),
          followOrders(shop, name, show, signal),
          signedOut(shop, request, signal),
        );
      // If a part ends or fails, the browser connects again and gets everything anew.
      void Promise.race(parts)
        .catch((error: unknown) => console.error(`A page lost its live data: ${String(error)}`))
        .then(() => {
          closed.abort();
          response.destroy();
        });
    })
    .use(answerError);
}

/** Resolves when the session has ended, in whichever window. */
async function signedOut({ kv }: Shop, { sessionID }: Request, signal: AbortSignal): Promise<void> {
  const sessions = kv.consistentBucket(SESSIONS.bucket, { codec: bytes() });
  const key = SESSIONS.prefix + sessionID;
  for await (const event of sessions.watch({ key, signal })) {
    if (event.type === "change" ? event.deleted : (await sessions.get(key)) === undefined) return;
  }
}

function credentialsOf({ body }: Request): { readonly name: string; readonly password: string } {
  const { name, password } = (body ?? {}) as { name?: unknown; password?: unknown };
  if (typeof name !== "string" || !/^[\w.-]{2,20}$/.test(name))
    throw new Refusal(400, "A name has 2 to 20 letters from a to z, digits, dots or dashes.");
  if (typeof password !== "string" || password.length < 4)
    throw new Refusal(400, "A password has at least 4 characters.");
  return { name: name.toLowerCase(), password };
}

/** With a new id, so that an id which was known before the sign-in is worth nothing. */
async function beginSession(request: Request, name: string): Promise<void> {
  await new Promise((resolve, reject) => request.session.regenerate((error) => (error ? reject(error) : resolve(0))));
  request.session.name = name;
  await new Promise((resolve, reject) => request.session.save((error) => (error ? reject(error) : resolve(0))));
}

function customerOf({ session: { name } }: Request): string {
  if (name === undefined) throw new Refusal(401, "Please create an account or sign in first.");
  return name;
}

const answerError: ErrorRequestHandler = (error: Error, _request, response, next) => {
  if (response.headersSent) return next(error);
  if (error instanceof Refusal) return void response.status(error.status).json({ error: error.message });
  if (!(error instanceof KvorumError)) return next(error);
  const advice = error.effect === "unknown" ? "It may have worked: look before you try again." : "Please try again.";
  response.status(503).json({ error: `The database could not do that (${error.code}). ${advice}` });
};
