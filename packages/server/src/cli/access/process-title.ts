/** Keeps tokens out of the process list (`ps`), which every user of the machine can read. */

const SECRET_OPTION = /^(--(?:join-|link-)?token)(=.*)?$/s;

/**
 * The command line with `*` in place of the value of each `--token`, `--join-token` and `--link-token`. It becomes the
 * process's title, so that `ps` does not show these secrets to other users. Undefined if none of these options is
 * given.
 */
export function titleWithoutSecrets(args: readonly string[]): string | undefined {
  if (!args.some((each) => SECRET_OPTION.test(each))) return undefined;
  const shown = args.map((each, at) => {
    const [, option, value] = SECRET_OPTION.exec(each) ?? [];
    if (value !== undefined) return `${option}=*`;
    const before = SECRET_OPTION.exec(args[at - 1] ?? "");
    return before !== null && before[2] === undefined ? "*" : each;
  });
  return shown.join(" ");
}
