/** The shop's web server. It keeps nothing itself, so several can serve the same customers if they share the secret. */
import { fileURLToPath } from "node:url";
import { KvorumError } from "@kvorum/client";
import { KvorumStore } from "@kvorum/client/express-session";
import express, { type ErrorRequestHandler, type Express, type Request, type Router } from "express";
import session from "express-session";
import * as z from "zod";
import { Offer, Refusal, type Customer, type Shop } from "./shop.js";

declare module "express-session" {
  interface SessionData {
    customer: Customer;
  }
}

const NAME_RULE = "A name has 2 to 20 letters from a to z, digits, dots or dashes.";
const Credentials = z.object({
  name: z
    .string()
    .regex(/^[\w.-]{2,20}$/, NAME_RULE)
    .toLowerCase(),
  password: z.string().min(4, "A password has at least 4 characters."),
  isNew: z.boolean(),
});
const CartChange = z.object({ sku: z.string(), by: z.literal([1, -1]) });
const DAY_MS = 24 * 3_600_000;

/** `more`: routes that need no session. */
export function shopApp(shop: Shop, secret: string, more: Router): Express {
  const store = new KvorumStore({ client: shop.kv, bucket: "paper-sessions", consistent: true });
  const cookie = { sameSite: "strict", maxAge: DAY_MS } as const;
  return express()
    .use(express.static(fileURLToPath(new URL("../../src/shop/public", import.meta.url))))
    .use(express.json(), more)
    .use(session({ store, secret, cookie, resave: false, saveUninitialized: false }))
    .post("/api/session", async (request, response) => {
      const { name, password, isNew } = Credentials.parse(request.body);
      await beginSession(request, await (isNew ? shop.signUp(name, password) : shop.signIn(name, password)));
      response.json({});
    })
    .delete("/api/session", (request, response, next) => {
      request.session.destroy((error) => (error ? next(error) : response.json({})));
    })
    .post("/api/cart", async (request, response) => {
      const { sku, by } = CartChange.parse(request.body);
      await shop.changeCart(customerOf(request), sku, by);
      response.json({});
    })
    .post("/api/orders", async (request, response) => {
      await shop.checkOut(customerOf(request), Offer.parse(request.body));
      response.json({});
    })
    .get("/api/live", async ({ session: { customer }, sessionID }, response) => {
      const closed = new AbortController();
      response
        .on("close", () => closed.abort())
        .type("text/event-stream")
        .set("Cache-Control", "no-store");
      let view: object | undefined;
      const send = (): unknown => view && response.write(`retry: 500\ndata: ${JSON.stringify(view)}\n\n`);
      // Silence does not prove that nothing has changed. So the page gets its view again each second, as long as a
      // majority of the nodes confirms the session. When the stream ends, the browser connects again.
      const pulse = setInterval(() => {
        store.get(sessionID, (error, now) => (error || now?.customer?.id !== customer?.id ? closed.abort() : send()));
      }, 1000);
      try {
        for await (const result of shop.products.live(() => shop.viewOf(customer), { signal: closed.signal })) {
          if (result.error) break;
          view = result.value;
          send();
        }
      } finally {
        clearInterval(pulse);
        response.destroy();
      }
    })
    .use(answerError);
}

/** With a new id, so that an id which was known before the sign-in is worth nothing. */
async function beginSession(request: Request, customer: Customer): Promise<void> {
  await new Promise((resolve, reject) => request.session.regenerate((error) => (error ? reject(error) : resolve(0))));
  request.session.customer = customer;
  await new Promise((resolve, reject) => request.session.save((error) => (error ? reject(error) : resolve(0))));
}

/** The page says whose cart it has shown, because another tab may have signed in as someone else since. */
function customerOf({ session: { customer }, body }: Request): Customer {
  if (customer === undefined) throw new Refusal("Please create an account or sign in first.");
  if (customer.id !== body?.customerId) throw new Refusal(`You are now signed in as ${customer.name}.`);
  return customer;
}

const answerError: ErrorRequestHandler = (error: Error, _request, response, next) => {
  if (error instanceof z.ZodError) return void response.status(400).json({ error: error.issues[0]?.message });
  if (error instanceof Refusal) return void response.status(409).json({ error: error.message });
  if (response.headersSent || !(error instanceof KvorumError)) return next(error);
  const advice = error.effect === "unknown" ? "It may have worked: look before you try again." : "Please try again.";
  response.status(503).json({ error: `The database could not do that (${error.code}). ${advice}` });
};
