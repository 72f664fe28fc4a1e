/** Two people edit a page. Its text is merged by lines and its tags as a set. Only the title, which both changed, is a question. */
import { ConflictError, resolvers } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

interface Page {
  readonly title: string;
  readonly tags: readonly string[];
  readonly body: string;
}

const options = {
  resolve: resolvers.threeWay(),
  merge: { "/tags": "set", "/body": "text" } as const,
};

await twoShops(async (here, there) => {
  const key = freshKey("page");
  const ada = here.bucket<Page>("pages", options);
  const bob = there.bucket<Page>("pages", options);
  await ada.put(key, { title: "Draft", tags: ["new"], body: "Hello\n\nThe end\n" });

  const adas = await ada.get(key);
  const bobs = await bob.get(key);
  await ada.put(
    key,
    { title: "Rings", tags: [], body: "Dear reader\n\nThe end\n" },
    { context: adas?.context ?? null },
  );
  await bob.put(
    key,
    { title: "Ready", tags: ["new", "paper"], body: "Hello\n\nGoodbye\n" },
    { context: bobs?.context ?? null },
  );

  try {
    await ada.get(key);
  } catch (error) {
    if (!(error instanceof ConflictError)) throw error;
    for (const { path, candidates } of error.paths) {
      console.log(
        `${path}: ${candidates
          .map(({ value }) => String(value))
          .toSorted()
          .join(" or ")}?`,
      );
    }
    await ada.put(key, { ...(error.merged as Page), title: "Rings" }, { context: error.context });
  }
  console.log(JSON.stringify((await bob.get(key))?.value));
});
