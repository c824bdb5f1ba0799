// A file may be dropped where it is asked for; the name and the size of what was chosen are said.

function told(files) {
  return [...files].map((file) => `${file.name} (${size(file.size)})`).join(", ");
}

function size(bytes) {
  const units = ["B", "KB", "MB", "GB"];
  let unit = 0;
  while (bytes >= 1024 && unit < units.length - 1) {
    bytes /= 1024;
    unit += 1;
  }
  return `${new Intl.NumberFormat(document.documentElement.lang, { maximumFractionDigits: unit ? 1 : 0 }).format(bytes)} ${units[unit]}`;
}

document.querySelectorAll("[data-drop]").forEach((place) => {
  const field = place.querySelector("input[type=file]");
  const words = place.querySelector("p");
  const output = place.querySelector("output");
  const none = output.textContent;
  const say = (text) => { words.textContent = text; };
  const over = (yes) => {
    place.classList.toggle("drop-over", yes);
    say(yes ? place.dataset.over : place.dataset.idle);
  };
  field.addEventListener("change", () => {
    output.textContent = told(field.files) || none;
    // A new file replaces the one that the server kept, unless the field takes several.
    const kept = place.querySelector("[name=kept_files]");
    if (kept && !field.multiple) kept.checked = !field.files.length;
  });
  place.addEventListener("dragover", (event) => { event.preventDefault(); over(true); });
  place.addEventListener("dragleave", (event) => { if (!place.contains(event.relatedTarget)) over(false); });
  place.addEventListener("drop", (event) => {
    event.preventDefault();
    over(false);
    if (!event.dataTransfer.files.length) return;
    field.files = event.dataTransfer.files;
    field.dispatchEvent(new Event("change", { bubbles: true }));
  });
});
