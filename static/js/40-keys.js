// Keys that do something (portal/web/components/shortcuts.py). The list in the page's dialog is what is obeyed.
// A key alone counts only while nothing is typed; with the box in the dialog all of them can be turned off.

const dialog = document.getElementById("keys");

function known() {
  return [...dialog.querySelectorAll("[data-keys]")].map((line) => ({ keys: line.dataset.keys, address: line.dataset.address, target: line.dataset.target }));
}

function walk(step) {
  const rows = [...document.querySelectorAll("main .grid tbody tr")].map((row) => row.querySelector("a") ?? row.querySelector("button, input:not([type=hidden])")).filter(Boolean);
  if (!rows.length) return;
  const row = document.activeElement.closest?.("main .grid tbody tr");
  const now = rows.findIndex((one) => row?.contains(one));
  rows[Math.min(Math.max(now + step, 0), rows.length - 1)].focus();
}

function obey({ address, target }) {
  if (address) location.assign(address);
  else if (target === "row+") walk(1);
  else if (target === "row-") walk(-1);
  else {
    const found = document.querySelector(target);
    if (found?.matches("dialog")) found.showModal();
    else if (found?.matches("a[rel]")) found.click();
    else found?.focus();
  }
}

if (dialog) {
  const box = dialog.querySelector("input[type=checkbox]");
  const off = () => localStorage.getItem("rensho-keys") === "off";
  box.checked = !off();
  box.addEventListener("change", () => localStorage.setItem("rensho-keys", box.checked ? "on" : "off"));
  document.querySelectorAll("[data-opens]").forEach((button) => {
    button.addEventListener("click", () => document.getElementById(button.dataset.opens).showModal());
  });
  let pressed = [];
  let last = 0;
  document.addEventListener("keydown", (event) => {
    const typing = event.target.closest?.("input, select, textarea, [contenteditable]");
    if (off() || event.ctrlKey || event.metaKey || event.altKey || event.isComposing || typing || document.querySelector("dialog[open]")) return;
    pressed = event.timeStamp - last < 1500 ? [...pressed, event.key] : [event.key];
    last = event.timeStamp;
    const lines = known();
    const found = lines.find((line) => line.keys === pressed.join(" ")) ?? lines.find((line) => line.keys === event.key);
    if (found) {
      event.preventDefault();
      pressed = [];
      obey(found);
    }
  });
}
