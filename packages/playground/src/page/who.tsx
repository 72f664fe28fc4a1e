/** The name of a node or a client, in the colour that it has on the ring. */

/** The class that sets a node's colours. Clients have none. */
export function colourOf(name: string): string {
  return /^n\d$/.test(name) ? `of-${name}` : "of-client";
}

export function Who({ name }: { readonly name: string }) {
  return <span class={`chip ${colourOf(name)}`}>{name}</span>;
}
