/** The application's server. It signs users in, keeps the members of projects, and signs grants. Issues and notes never pass through it. */
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";
import type { Kvorum } from "@kvorum/client";
import { build } from "esbuild";
import express, { Router, type ErrorRequestHandler, type Express } from "express";
import { z } from "zod";
import { createProject, grantFor, Refusal, share, unshare } from "./access.js";
import { Project, USERS } from "./model.js";

interface Options {
  readonly kv: Kvorum;
  readonly grantKey: string;
  /** Where pages reach Kvorum. */
  readonly urls: readonly string[];
}

const source = (path: string): string => fileURLToPath(new URL(`../../src/board/${path}`, import.meta.url));

export async function boardApp(options: Options): Promise<Express> {
  const page = await build({
    entryPoints: [source("page/app.tsx")],
    bundle: true,
    minify: true,
    format: "esm",
    define: { KVORUM_URLS: JSON.stringify(options.urls) },
    write: false,
  });
  const sockets = options.urls.join(" ").replaceAll("http", "ws");
  // CodeMirror writes its styles into the page.
  const policy = `default-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self' ${sockets}`;

  const app = express()
    .use((_request, response, next) => {
      response.set({ "content-security-policy": policy, "cache-control": "no-store" });
      next();
    })
    .use(express.static(source("public")), express.json())
    .get("/app.js", (_request, response) => response.type("js").send(page.outputFiles[0]?.text));
  // Each user has a path with its own cookie, so that two tabs of one browser can be two users.
  for (const user of USERS) app.use(`/${user}`, routesOf(user, options));
  return app.use(explain);
}

function routesOf(user: string, { kv, grantKey, urls }: Options): Router {
  const sessions = new Set<string>();
  const sessionIn = (cookies = ""): string => /(?:^|; )board=([^;]*)/.exec(cookies)?.[1] ?? "";
  return Router()
    // Your application checks a password here, or asks its identity provider.
    .post("/sign-in", (_request, response) => {
      const session = randomUUID();
      sessions.add(session);
      response.cookie("board", session, { path: `/${user}`, httpOnly: true, sameSite: "strict" });
      response.redirect(303, `/${user}/`);
    })
    .post("/sign-out", (request, response) => {
      sessions.delete(sessionIn(request.headers.cookie));
      response.sendStatus(204);
    })
    .use((request, response, next) => {
      if (sessions.has(sessionIn(request.headers.cookie))) next();
      else if (request.path === "/") response.redirect("/");
      else response.sendStatus(401);
    })
    .get("/", (_request, response) => response.sendFile("board.html", { root: source("public") }))
    .get("/session", (_request, response) => response.json({ urls }))
    .get("/grant", async (_request, response) => response.type("text").send(await grantFor(kv, user, grantKey)))
    .post("/projects", async ({ body }, response) => {
      response.type("text").send(await createProject(kv, user, Project.parse(body).name));
    })
    .post("/projects/:project/members/:member", async ({ params }, response) => {
      await share(kv, params.project, user, params.member);
      response.sendStatus(204);
    })
    .post("/projects/:project/members/:member/remove", async ({ params }, response) => {
      await unshare(kv, params.project, user, params.member);
      response.sendStatus(204);
    });
}

const explain: ErrorRequestHandler = (error: Error & { status?: number }, _request, response, _next) => {
  response.type("text");
  if (error instanceof z.ZodError) response.status(400).send(z.prettifyError(error));
  else response.status(error instanceof Refusal ? 403 : (error.status ?? 503)).send(error.message);
};
