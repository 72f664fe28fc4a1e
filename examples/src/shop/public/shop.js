// The page changes nothing itself. It sends what the customer does, and shows the state that /api/live brings.
const state = {
  catalogue: /** @type {{ sku: string, name: string, cents: number }[]} */ ([]),
  stock: {},
  name: null,
  cart: {},
  orders: [],
};
const money = new Intl.NumberFormat("en", { style: "currency", currency: "EUR" });
const time = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });
const $ = (id) => document.getElementById(id);
const price = (cents) => money.format(cents / 100);

/** Children that are strings become text, never markup. */
function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

function fill(id, items, otherwise = "") {
  patch($(id), items.length > 0 ? items : [make("li", { className: "empty" }, otherwise)]);
}

/** Keeps the elements that stay, so that an update neither takes the focus nor swallows a click. */
function patch(parent, children) {
  for (const [at, child] of children.entries()) {
    const old = parent.childNodes[at];
    if (old === undefined) parent.append(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) patch(old, [...child.childNodes]);
    else old.replaceWith(child);
  }
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

let messageTimer;
function say(text, isError = false) {
  Object.assign($("message"), { textContent: text, className: isError ? "error" : "" });
  clearTimeout(messageTimer);
  messageTimer = setTimeout(() => ($("message").textContent = ""), 5000);
}

/** Resolves with whether it has worked. */
async function send(method, path, body = {}) {
  try {
    const request = { method, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(path, request);
    if (!response.ok) say((await response.json()).error, true);
    else $("message").textContent = "";
    return response.ok;
  } catch {
    say("The shop does not answer.", true);
    return false;
  }
}

function cartButton(place, { sku, name }, by, text) {
  const onclick = async () => {
    if (!(await send("POST", "/api/cart", { sku, by })) && state.name === null) document.forms[0].username.focus();
  };
  const ariaLabel = by > 0 ? `Add to cart: ${name}` : `Remove from cart: ${name}`;
  return make("button", { id: `${place}-${sku}${by}`, className: "quiet", ariaLabel, onclick }, text);
}

function productOf(product) {
  const left = state.stock[product.sku];
  const picture = make("div", { className: "picture" });
  picture.innerHTML = `<svg aria-hidden="true"><use href="#${product.sku}" /></svg>`;
  const stock =
    left === undefined ? "…" : left === 0 ? "Sold out" : left < 5 ? `Only ${left} left` : `${left} in stock`;
  return make(
    "li",
    { className: "card" },
    picture,
    make("div", { className: "row" }, make("h3", {}, product.name), price(product.cents)),
    make(
      "div",
      { className: "row" },
      make("span", { id: `stock-${product.sku}`, className: left < 5 ? "scarce" : "note" }, stock),
      Object.assign(cartButton("shelf", product, 1, "Add"), { disabled: left === 0 }),
    ),
  );
}

function showCart() {
  const lines = state.cart;
  const chosen = state.catalogue.filter(({ sku }) => lines[sku] > 0);
  const lineOf = (product) =>
    make(
      "li",
      { className: "row" },
      make("span", { className: "grow" }, product.name),
      cartButton("cart", product, -1, "−"),
      make("span", { className: "count" }, String(lines[product.sku])),
      cartButton("cart", product, 1, "+"),
      make("span", { className: "amount" }, price(product.cents * lines[product.sku])),
    );
  fill("lines", chosen.map(lineOf), "Your cart is empty.");
  const total = chosen.reduce((sum, { sku, cents }) => sum + cents * lines[sku], 0);
  Object.assign($("order"), { hidden: total === 0, textContent: `Order for ${price(total)}` });
}

function orderOf({ at, lines, cents }) {
  const names = state.catalogue.filter(({ sku }) => sku in lines).map(({ sku, name }) => `${lines[sku]} × ${name}`);
  const head = make(
    "div",
    { className: "row" },
    make("span", { className: "note" }, time.format(new Date(at))),
    price(cents),
  );
  return make("li", {}, head, names.join(", "));
}

function show() {
  const isKnown = state.name !== null;
  for (const id of ["customer", "cart", "history"]) $(id).hidden = !isKnown;
  $("account").hidden = isKnown;
  $("name").textContent = state.name;
  fill("products", state.catalogue.map(productOf));
  showCart();
  fill("orders", state.orders.map(orderOf), "No orders yet.");
}

let live;
function listen() {
  live?.close();
  live = new EventSource("/api/live");
  live.onopen = () => Object.assign($("connection"), { textContent: "Live", className: "up" });
  live.onmessage = ({ data }) => {
    const part = JSON.parse(data);
    if ("name" in part && part.name !== state.name) Object.assign(state, { cart: {}, orders: [] });
    Object.assign(state, part);
    show();
  };
  live.onerror = ({ target }) => {
    Object.assign($("connection"), { textContent: "Connecting", className: "" });
    // A browser gives up after an answer with an error status.
    if (target.readyState === EventSource.CLOSED) setTimeout(listen, 1000);
  };
}

const switching = new Set();
async function showNodes() {
  const nodes = await (await fetch("/api/nodes")).json();
  const nodeOf = ({ name, running, url }) => {
    const onclick = async ({ target }) => {
      switching.add(name);
      target.disabled = true;
      await send("PUT", `/api/nodes/${name}`, { running: !running });
      switching.delete(name);
      await showNodes();
    };
    const label = running ? make("a", { href: url, target: "_blank", title: "Its console" }, name) : name;
    return make(
      "li",
      { className: "row" },
      make("span", { className: running ? "node up" : "node" }, label, running ? " runs" : " is down"),
      make(
        "button",
        { id: `${running ? "kill" : "start"}-${name}`, className: "quiet", disabled: switching.has(name), onclick },
        running ? "Kill" : "Start",
      ),
    );
  };
  $("cluster").hidden = nodes.length === 0;
  fill("nodes", nodes.map(nodeOf));
}

document.forms[0].onsubmit = async (event) => {
  event.preventDefault();
  const { username, password } = event.target;
  if (!(await send("POST", event.submitter.value, { name: username.value, password: password.value }))) return;
  event.target.reset();
  listen();
};
$("sign-out").onclick = () => send("DELETE", "/api/session").then(listen);
$("two-devices").onclick = () => send("POST", "/api/cart/two-devices");
$("order").onclick = async ({ target }) => {
  target.disabled = true;
  if (await send("POST", "/api/orders")) say("Thank you! Your order is placed.");
  target.disabled = false;
};
// Another window may have signed in.
addEventListener("focus", () => state.name === null && listen());

listen();
await showNodes();
if (!$("cluster").hidden) setInterval(() => void showNodes().catch(() => {}), 2000);
