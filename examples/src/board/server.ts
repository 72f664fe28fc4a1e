/** The application's server. It signs users in and signs their grants. It never calls Kvorum: the page does. */
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";
import { signGrant } from "@kvorum/client";
import { build } from "esbuild";
import express, { Router, type Express } from "express";
import { keyOf, TEAM, USERS } from "./model.js";

/** All access control of the application is here: a user may read and write the team's key and their own. */
function grantFor(user: string, grantKey: string): Promise<string> {
  const allow = ["issues", "notes"].flatMap((bucket) =>
    [TEAM, keyOf(user)].map((key) => ({ bucket, key, rights: ["read", "write"] as const })),
  );
  return signGrant(grantKey, { user, ttl: 60, allow });
}

/** `urls`: where pages reach Kvorum. */
export async function boardApp(urls: readonly string[], grantKey: string): Promise<Express> {
  const source = (path: string): string => fileURLToPath(new URL(`../../src/board/${path}`, import.meta.url));
  const page = await build({ entryPoints: [source("page/app.tsx")], bundle: true, format: "esm", write: false });
  const sockets = urls.join(" ").replaceAll("http", "ws");
  const policy = `default-src 'self'; connect-src 'self' ${sockets}`;

  const app = express()
    .use((_request, response, next) => {
      response.set({ "content-security-policy": policy, "cache-control": "no-store" });
      next();
    })
    .use(express.static(source("public")))
    .get("/app.js", (_request, response) => response.type("js").send(page.outputFiles[0]?.text));

  // Each user has a path with its own cookie, so that two tabs of one browser can be two users.
  for (const user of USERS) {
    const session = randomUUID();
    const routes = Router()
      // Your application checks a password here, or asks its identity provider.
      .post("/sign-in", (_request, response) => {
        response.cookie("board", session, { path: `/${user}`, httpOnly: true, sameSite: "strict" });
        response.redirect(303, `/${user}/`);
      })
      .use((request, response, next) => {
        if (request.headers.cookie?.split("; ").includes(`board=${session}`)) next();
        else if (request.path === "/") response.redirect("/");
        else response.sendStatus(401);
      })
      .get("/", (_request, response) => response.sendFile("board.html", { root: source("public") }))
      .get("/session", (_request, response) => response.json({ user, urls }))
      .get("/grant", async (_request, response) => response.type("text").send(await grantFor(user, grantKey)));
    app.use(`/${user}`, routes);
  }
  return app;
}
