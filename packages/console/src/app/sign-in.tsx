/** Asks for a token when the node wants one. It is kept until the tab is closed. */
import { signIn, tokenWanted } from "../data/token.js";
import { Icon } from "../parts/icon.js";

const errors = {
  refused: "The cluster does not accept this token. It may be incomplete, expired, revoked, or from another cluster.",
  malformed: "This is not a token. Tokens begin with kvorum_ and have no spaces or quotation marks.",
  unchecked: "The node is not responding, so the token could not be checked. Try again.",
} as const;

export function SignIn() {
  const why = tokenWanted.value;
  // The reload would erase whatever was typed into the form.
  if (why === "reloading") return <p role="status">Your token is no longer valid. Reload the page to sign in.</p>;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const token = new FormData(event.currentTarget as HTMLFormElement).get("token");
    if (typeof token === "string") void signIn(token.trim());
  };
  return (
    <form class="sign-in" onSubmit={submit}>
      <h1>This cluster requires a token</h1>
      {why === "ended" && (
        <p role="status">
          Your token has expired or was revoked. Sign in with another one. If it has the same name, you get your drafts
          back. Otherwise they are erased.
        </p>
      )}
      <label for="token">Token</label>
      <input id="token" name="token" type="password" autocomplete="current-password" required />
      {(why === "refused" || why === "malformed" || why === "unchecked") && (
        <p class="trouble" role="alert">
          <Icon shape="bad" /> <span>{errors[why]}</span>
        </p>
      )}
      <button type="submit" class="btn main">
        Sign in
      </button>
      <p class="dim">
        The administrator's token is in the file <code>admin-token</code>, in the data directory of the cluster's first
        node. An administrator can create others with <code>kvorum token create</code>.
      </p>
      <p class="dim">The token is kept only in this tab, until you close it.</p>
    </form>
  );
}
