/** A counter for many programs at the same time, in which no step is lost. It is an ordinary number, whose changes the rule `sum` adds up. */
import { freshKey, twoShops } from "./two-shops.js";

interface Post {
  readonly likes: number;
}

await twoShops(async (here, there) => {
  await here.configure("posts", { merge: { "/likes": "sum" } });
  const key = freshKey("post");
  const initial: Post = { likes: 0 };
  const [east, west] = [here.documents("posts", { initial }), there.documents("posts", { initial })];
  const like = { increment: { "/likes": 1 } };
  await Promise.all(Array.from({ length: 10 }, () => [east.patch(key, like), west.patch(key, like)]).flat());
  // An update counts too.
  await east.update(key, (post) => ({ likes: post.likes - 3 }));
  console.log(`${(await west.get(key))?.value.likes} likes`);
});
