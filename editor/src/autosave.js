// Save a form's editors after a pause in typing, and before the user leaves the page.
import { element, labels } from "./labels.js";
import { copyHiddenFields } from "./paste.js";

const DELAY_MS = 2000;
const MAX_KEEPALIVE_BYTES = 60_000; // Browsers drop larger requests when the page closes.

/** Start saving `form`. Call the returned function with the name and value of each field that changes. */
export function startAutosave(form) {
  const unsaved = new Map();
  // An imported or merged text is saved only once the user has edited it or pressed Save.
  const unconfirmed = [...form.querySelectorAll("textarea[name^=text_]")]
    .filter((area) => area.value.trim() !== form.elements[area.name.replace("text_", "began_")].value.trim());
  let saving = null;
  let timer;
  let isSubmitted = false;
  let isStopped = false;

  const fitsKeepalive = () => new Blob([...unsaved.values()]).size < MAX_KEEPALIVE_BYTES;
  const isPending = () => !isSubmitted && (unsaved.size > 0 || unconfirmed.length > 0 || saving !== null);

  async function send() {
    const body = copyHiddenFields(form, (name) => !/^(began|text)_/.test(name));
    const sent = new Map(unsaved);
    for (const [name, value] of sent) body.append(name, value);
    const status = document.getElementById("kept");
    let failure = labels.save_failed;
    try {
      const options = { method: "POST", body, headers: { "HX-Request": "true" }, keepalive: fitsKeepalive() };
      const response = await fetch(form.action, options);
      const answer = new DOMParser().parseFromString(await response.text(), "text/html").getElementById("kept");
      isStopped = response.status === 409; // Somebody else saved first. Pressing Save merges both texts.
      if (response.status === 401) failure = labels.signed_out;
      if (!answer || !(response.ok || isStopped)) throw new Error(response.statusText);
      // Only the languages that were saved have a new base.
      for (const field of answer.querySelectorAll("input")) {
        const language = field.name.replace(/^(began|version)_/, "");
        const isSaved = response.ok && [...sent.keys()].some((name) => name.split("_")[1] === language);
        if (!isSaved) field.replaceWith(form.elements[field.name]);
      }
      status.replaceChildren(...answer.childNodes);
      if (response.ok) for (const [name, value] of sent) if (unsaved.get(name) === value) unsaved.delete(name);
      return response.ok;
    } catch {
      status.querySelector(".note")?.remove();
      status.append(element("div", { class: "note note-bad" }, failure));
      return false;
    }
  }

  /** Save until nothing is left. Resolves to false if a save fails. */
  async function save() {
    clearTimeout(timer);
    while (saving || (unsaved.size && !isStopped && !isSubmitted)) {
      saving ??= send().finally(() => (saving = null));
      if (!(await saving)) return false;
    }
    return !unsaved.size;
  }

  // A submission waits for a running save, whose version it needs.
  form.addEventListener("submit", async (event) => {
    clearTimeout(timer);
    if (!saving) {
      isSubmitted = true;
      return;
    }
    event.preventDefault();
    await save();
    form.requestSubmit(event.submitter);
  });
  document.addEventListener("click", async (event) => {
    const link = event.target.closest?.("a[href]:not([target], [href^='#'])");
    if (!link || link.isContentEditable || !isPending() || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    await save();
    location.assign(link.href); // If the save failed, the browser asks before leaving.
  });
  document.addEventListener("visibilitychange", () => document.hidden && save());
  window.addEventListener("beforeunload", (event) => {
    if (!isPending()) return;
    event.preventDefault(); // This last save can still fail, for example on a conflict.
    save();
  });

  return (name, value) => {
    for (const area of unconfirmed.splice(0)) unsaved.set(area.name, area.value);
    unsaved.set(name, value);
    isSubmitted = false;
    clearTimeout(timer);
    timer = setTimeout(save, DELAY_MS);
  };
}
