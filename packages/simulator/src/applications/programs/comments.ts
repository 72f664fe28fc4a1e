/** The comments of each post are a list that is made at its first use. Users add comments, and correct them later. */
import type { Rng } from "@kvorum/core";
import type { Trace } from "../oracle/traces.js";
import { elementNumbering, numberedIn, type Application } from "./application.js";
import { edit } from "./editing.js";

interface Blog {
  readonly posts: Record<string, Trace[]>;
}

/** So many comments go to one post, and then all users turn to the next. That makes them create its list at the same time. */
const COMMENTS_A_POST = 8;
/** The visits before users find the key `late`, which has no document until then. By that time the network is often cut. */
const VISITS_BEFORE_LATE = 10;

export function comments(): Application<Blog> {
  const next = elementNumbering();
  let written = 0;
  let visits = 0;
  const change = ({ posts }: Blog, rng: Rng): void => {
    const lists = Object.values(posts);
    if (lists.length > 0 && rng.chance(0.35)) {
      const list = rng.pick(lists);
      const at = rng.chance(0.5) ? list.length - 1 : rng.below(list.length);
      list[at] = next(list[at]);
    } else (posts[`post ${Math.floor(written++ / COMMENTS_A_POST)}`] ??= []).push(next());
  };
  return {
    bucket: "comments",
    settings: {},
    keys: ["blog", "late"],
    showsInsertions: true,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    create: async (user, key) => key === "blog" && user.replace(key, { posts: {} }),
    async visit(user, key, rng) {
      if (++visits <= VISITS_BEFORE_LATE && key === "late") return;
      await edit(user, key, rng, { change: (draft) => change(draft, rng), blank: { posts: {} } });
    },
  };
}
