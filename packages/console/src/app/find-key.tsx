/** Finds a key from anywhere: by its name, a part of it, or as `bucket/key`. */
import { useRef } from "preact/hooks";
import { typed } from "../parts/dialog.js";
import { useKeys } from "./keys.js";
import { go, link } from "./router.js";

export function FindKey() {
  const field = useRef<HTMLInputElement>(null);
  useKeys([{ keys: "/", label: "find a key", shown: true, run: () => field.current?.focus() }]);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const find = typed(new FormData(form), "key");
    if (find === "") return;
    go(link("data", [], { find }));
    form.reset();
    field.current?.blur();
  };
  return (
    <form class="find" role="search" onSubmit={submit}>
      <input ref={field} name="key" aria-label="Find a key" placeholder="Find a key" autocomplete="off" />
    </form>
  );
}
