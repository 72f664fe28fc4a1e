/** A Cloudflare Worker, which connects for each request. */
import { exercise } from "./exercise.mjs";

export default {
  async fetch(request, env) {
    return new Response(await exercise(env.KVORUM_URL, request.url).catch((error) => error.stack));
  },
};
