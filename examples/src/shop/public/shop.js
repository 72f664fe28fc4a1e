// The page changes nothing itself. It sends what the customer does, and shows the view that the server sends.
import { follow, reconnect } from "./live.js";

let view = { products: [] };
const money = new Intl.NumberFormat("en", { style: "currency", currency: "EUR" });
const time = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });
const $ = (id) => document.getElementById(id);
const price = (cents) => money.format(cents / 100);
const form = $("account-form");

/** Children that are strings become text, never markup. */
function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}
const row = (tag, ...children) => make(tag, { className: "row" }, ...children);
const span = (className, text) => make("span", { className }, text);

function fill(id, items, otherwise = "") {
  const focused = document.activeElement;
  patch($(id), items.length > 0 ? items : [make("li", { className: "empty" }, otherwise)]);
  if (!focused.isConnected) ($(focused.id) ?? $("side")).focus({ preventScroll: true });
}

/** Keeps the elements that stay, so that an update swallows no click. */
function patch(parent, children) {
  for (const [at, child] of children.entries()) {
    const old = parent.childNodes[at];
    if (old === undefined) parent.append(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) patch(old, [...child.childNodes]);
    else old.replaceWith(child);
  }
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

const say = (textContent, className = "") => Object.assign($("message"), { textContent, className });

/** Resolves with whether it has worked. */
async function send(method, path, body = {}) {
  say("");
  try {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch(path, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) say((await response.json()).error, "error");
    return response.ok;
  } catch {
    say("The shop does not answer. It may have worked: look before you try again.", "error");
    return false;
  }
}

function cartButton(place, { sku, name }, by, text) {
  const onclick = () => {
    if (!view.customer) form.username.focus();
    return send("POST", "/api/cart", { customerId: view.customer?.id, sku, by });
  };
  const ariaLabel = by > 0 ? `Add to cart: ${name}` : `Remove from cart: ${name}`;
  return make("button", { id: `${place}-${sku}${by}`, className: "quiet", ariaLabel, onclick }, text);
}

function productOf(product) {
  const { sku, name, cents, stock } = product;
  const picture = make("div", { className: "picture", innerHTML: '<svg aria-hidden="true"><use /></svg>' });
  picture.querySelector("use").setAttribute("href", `#${sku}`);
  const left = stock === 0 ? "Sold out" : stock < 5 ? `Only ${stock} left` : `${stock} in stock`;
  const add = stock > 0 ? cartButton("shelf", product, 1, "Add") : "";
  const foot = row("div", span(stock < 5 ? "scarce" : "note", left), add);
  return make("li", { className: "card" }, picture, row("div", make("h3", {}, name), price(cents)), foot);
}

function lineOf(line) {
  const counter = [cartButton("cart", line, -1, "−"), span("count", line.count), cartButton("cart", line, 1, "+")];
  return row("li", span("grow", line.name), ...counter, span("amount", price(line.cents * line.count)));
}

function orderOf({ at, items, cents }) {
  const nameOf = (sku) => view.products.find((each) => each.sku === sku)?.name ?? sku;
  const names = Object.entries(items).map(([sku, count]) => `${count} × ${nameOf(sku)}`);
  return make("li", {}, row("div", span("note", time.format(new Date(at))), price(cents)), names.join(", "));
}

/** The dialog does not follow the cart, so what is ordered cannot change under the customer's finger. */
function review(lines) {
  const offer = {
    customerId: view.customer.id,
    number: view.cart.ordered + 1,
    items: Object.fromEntries(lines.map(({ sku, count }) => [sku, count])),
    cents: lines.reduce((sum, { cents, count }) => sum + cents * count, 0),
  };
  fill(
    "offer",
    lines.map(({ name, cents, count }) => row("li", span("", `${count} × ${name}`), price(cents * count))),
  );
  $("order").textContent = `Order for ${price(offer.cents)}`;
  $("order").onclick = async () =>
    (await send("POST", "/api/orders", offer)) && say("Thank you! Your order is placed.", "done");
  $("review").showModal();
}

follow((next) => {
  const status = next ? "Live" : "Connecting. This page may be out of date";
  if ($("connection").textContent !== status)
    Object.assign($("connection"), { textContent: status, className: next ? "up" : "" });
  if (!next) return;
  if (next.customer?.id !== view.customer?.id) $("review").close();
  const focused = document.activeElement;
  view = next;
  const { customer, products, cart, orders = [] } = view;
  for (const id of ["customer", "cart", "history"]) $(id).hidden = !customer;
  $("account").hidden = Boolean(customer);
  $("name").textContent = customer?.name ?? "";
  const lines = products.map((each) => ({ ...each, count: cart?.items[each.sku] })).filter(({ count }) => count > 0);
  Object.assign($("check-out"), { hidden: lines.length === 0, onclick: () => review(lines) });
  fill("products", products.map(productOf));
  fill("lines", lines.map(lineOf), "Your cart is empty.");
  fill("orders", orders.map(orderOf), "No orders yet.");
  if (focused.closest("[hidden]")) $("side").focus({ preventScroll: true });
});

async function showNodes() {
  const nodes = await (await fetch("/api/nodes")).json();
  const nodeOf = ({ name, running, url }) => {
    const onclick = () => send("PUT", `/api/nodes/${name}`, { running: !running });
    const label = running ? make("a", { id: `console-${name}`, href: url, target: "_blank" }, name) : name;
    const state = make("span", { className: running ? "node up" : "node" }, label, running ? " runs" : " is down");
    const action = running ? "Kill" : "Start";
    const button = { id: `node-${name}`, className: "quiet", ariaLabel: `${action} ${name}`, onclick };
    return row("li", state, make("button", button, action));
  };
  $("cluster").hidden = nodes.length === 0;
  fill("nodes", nodes.map(nodeOf));
}

form.onchange = () => {
  form.send.textContent = form.known.checked ? "Sign in" : "Create account";
  form.password.autocomplete = form.known.checked ? "current-password" : "new-password";
};
form.onsubmit = async (event) => {
  event.preventDefault();
  if (form.ariaBusy) return;
  form.ariaBusy = "true";
  const credentials = { name: form.username.value, password: form.password.value, isNew: !form.known.checked };
  if (await send("POST", "/api/session", credentials)) form.password.value = "";
  form.ariaBusy = null;
  reconnect();
};
$("sign-out").onclick = () => send("DELETE", "/api/session").then(reconnect);

// The second half of a double click must not press a button that the first has moved under the pointer.
let pressed;
const guard = (event) => {
  if (event.detail < 2) pressed = event.target.id;
  if (event.detail < 2 || !event.target.matches("button") || event.target.id === pressed) return;
  event.stopPropagation();
  event.preventDefault();
};
addEventListener("click", guard, { capture: true });

setInterval(() => void showNodes().catch(() => {}), 1000);
await showNodes();
