/** Keeps tokens out of the process list (`ps`), which every user of the machine can read. */
import { tokenIdOf } from "@kvorum/core/checks";

const SECRET_OPTION = /^(--(?:join-|link-)?token)(=.*)?$/s;

/**
 * The command line with `*` in place of the value of each `--token`, `--join-token` and `--link-token`, and of each
 * argument that is a token, such as that of `login`. It becomes the process's title, so that `ps` does not show these
 * secrets to other users. Undefined if there is nothing to hide.
 */
export function titleWithoutSecrets(args: readonly string[]): string | undefined {
  const shown = args.map((each, at) => {
    const [, option, value] = SECRET_OPTION.exec(each) ?? [];
    if (value !== undefined) return `${option}=*`;
    const before = SECRET_OPTION.exec(args[at - 1] ?? "");
    const isSecret = (before !== null && before[2] === undefined) || tokenIdOf(each.trim()) !== undefined;
    return isSecret ? "*" : each;
  });
  return shown.every((each, at) => each === args[at]) ? undefined : shown.join(" ");
}
