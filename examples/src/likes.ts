/** A counter for many programs at the same time, in which no step is lost. It is an ordinary number, whose changes the rule `sum` adds up. */
import type { Kvorum } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

const openPosts = (kv: Kvorum) => kv.documents("posts", { initial: { likes: 0 }, merge: { "/likes": "sum" } });

await twoShops(async (here, there) => {
  const key = freshKey("post");
  const east = openPosts(here);
  const west = openPosts(there);
  const like = { increment: { "/likes": 1 } };
  await Promise.all(Array.from({ length: 10 }, () => [east.patch(key, like), west.patch(key, like)]).flat());
  // An update counts too.
  await east.update(key, (post) => ({ likes: post.likes - 3 }));
  console.log(`${(await west.get(key))?.value.likes} likes`);
});
