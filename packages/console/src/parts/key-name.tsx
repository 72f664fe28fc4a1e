/** The name of a key as the title of its page. The bucket stands back, and leads to its other keys. */
import { link } from "../app/router.js";

export function KeyTitle({ bucket, name }: { readonly bucket: string; readonly name: string }) {
  return (
    <h1 class="mono">
      <a class="dim" href={link("data", [bucket])}>
        {bucket}
      </a>
      <span class="dim">/</span>
      {name}
    </h1>
  );
}
