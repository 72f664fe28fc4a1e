/** Shows what each site has, and sends a change to the site at which it was made. */
const $ = (selector) => document.querySelector(selector);
const isEdited = (field) => field.classList.contains("edited");

async function send(method, path, body) {
  const headers = { "content-type": "application/json" };
  const request = { method, headers, body: JSON.stringify(body), signal: AbortSignal.timeout(10_000) };
  const answer = await fetch(`/api/${path}`, request).catch(() => {
    throw new Error("The server did not answer. Look whether your change was made before you repeat it.");
  });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

/** Requests take turns, so that a slow read never shows the state before a change that was already made. */
let turn = Promise.resolve();
function act(change) {
  $("#problem").textContent = "";
  turn = turn
    .then(change)
    .catch(({ message }) => ($("#problem").textContent = message))
    .then(refresh);
}

async function refresh() {
  const view = await send("GET", "").catch(() => undefined);
  $("#offline").hidden = view !== undefined;
  for (const site of ["office", "till"]) {
    const state = view?.[site].link.state ?? "unknown";
    const output = $(`#${site} output`);
    if (output.className !== state) Object.assign(output, { value: `link: ${state}`, className: state });
    if (view) showProducts($(`#${site}`), view[site].products);
  }
  if (!view) return;
  const textContent = view.isCut ? "Restore the link" : "Cut the link";
  if ($("#cable").textContent !== textContent) Object.assign($("#cable"), { textContent, hidden: false });
  $("#cable").onclick = () => act(() => send("PUT", "cable", { isCut: !view.isCut }));
}

function showProducts(section, products) {
  const focused = document.activeElement;
  let previous = section.firstElementChild;
  const rows = products.map((product) => {
    const id = `${section.id}/stock/${encodeURIComponent(product.key)}`;
    previous =
      document.getElementById(id) ?? previous.insertAdjacentElement("afterend", newRow(section.id, id, product));
    return showProduct(previous, product);
  });
  for (const row of section.querySelectorAll("fieldset")) {
    if (rows.includes(row)) continue;
    if (row.querySelector(".edited")) row.elements.warning.value = "This product has been deleted meanwhile.";
    else row.remove();
  }
  if (!focused.isConnected) section.focus({ preventScroll: true });
}

function newRow(site, id, { key, sku }) {
  const row = Object.assign($("template").content.firstElementChild.cloneNode(true), { id, ariaLabel: key });
  const { label, shelf, price, sell, restock, delete: remove } = row.elements;
  row.querySelector("span").textContent = key;
  for (const field of [label, shelf]) saveEdits(field, id, (item) => ({ ...item, [field.name]: field.value }));
  saveEdits(price, `${site}/prices/${encodeURIComponent(sku)}`, () => price.valueAsNumber);
  sell.onclick = () => act(() => send("POST", `${id}/count`, { by: -1 }));
  restock.onclick = () => act(() => send("POST", `${id}/count`, { by: 10 }));
  remove.onclick = () => {
    const { value, context } = row.item;
    if (confirm(`Delete ${value.label} (${key})?`)) act(() => send("DELETE", id, { context }));
  };
  return row;
}

/** A field stays edited, and keeps its text, until the site has stored that text or the user has discarded it. */
function saveEdits(field, path, valueOf) {
  async function save() {
    if (!isEdited(field)) return;
    if (!field.checkValidity()) throw new Error(`Not saved: ${field.validationMessage}`);
    const text = field.value;
    const value = valueOf(field.base?.value);
    field.base = { ...(await send("PUT", path, { value, base: field.base })), value };
    field.classList.toggle("edited", field.value !== text);
  }
  field.oninput = () => field.classList.add("edited");
  field.onblur = () => isEdited(field) && act(save);
  field.onkeydown = ({ key }) => {
    if (key === "Escape") field.classList.remove("edited");
    if (key === "Escape" || key === "Enter") act(save);
  };
}

function showProduct(row, { item, price }) {
  const { value, questions } = (row.item = item);
  const shown = { ...value, price: price?.value, warning: value.stock < 0 ? `Oversold by ${-value.stock}.` : "" };
  for (const field of row.querySelectorAll("input:not(.edited), output")) {
    field.base = field.name === "price" ? price : item;
    const text = String(shown[field.name] ?? "");
    if (field.value !== text) field.value = text;
  }
  const asked = JSON.stringify(questions);
  if (row.asked !== asked) row.querySelector("aside").replaceChildren(...questions.map((each) => ask(row, each)));
  return Object.assign(row, { asked });
}

/** The path "" is the whole product. A candidate without a value is its deletion. */
function ask(row, { path, candidates }) {
  const line = document.createElement("p");
  line.textContent = path === "" ? "Keep this product?" : `Which ${path.slice(1)}?`;
  for (const { value, site } of candidates) {
    const button = line.appendChild(document.createElement("button"));
    const kept = path === "" && value ? `Keep ${value.label}, ${value.stock} on ${value.shelf}` : value;
    button.textContent = `${kept ?? "Delete it"} (${site})`;
    button.onclick = () => {
      const { context } = row.item;
      act(() => send("POST", `${row.id}/decision`, { path, value, context }));
    };
  }
  return line;
}

addEventListener("beforeunload", (event) => $(".edited") && event.preventDefault());
// The second half of a double click must not press a button that the first has moved under the pointer.
let pressed;
const guard = (event) =>
  event.detail < 2 ? (pressed = event.target) : event.target !== pressed && event.stopPropagation();
addEventListener("click", guard, { capture: true });

for (;;) {
  await (turn = turn.then(refresh));
  await new Promise((resolve) => setTimeout(resolve, 250));
}
