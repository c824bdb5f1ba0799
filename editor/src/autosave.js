// Save a form's editors and recipient after a pause in typing, and before the user leaves the page.
// The browser asks before it discards a change to any other field.
import { element, labels } from "./labels.js";
import { copyHiddenFields } from "./paste.js";

const DELAY_MS = 2000;
const MAX_KEEPALIVE_BYTES = 60_000; // Browsers drop larger requests when the page closes.

/** Start saving `form`. Call the returned function with the name and value of each text that changes. */
export function startAutosave(form) {
  const unsaved = new Map();
  const status = document.getElementById("kept");
  const recipient = [...form.querySelectorAll("#recipient textarea")];
  const controls = form.querySelectorAll("details :is(input, select, textarea)");
  const savedValues = new Map([...controls].map((field) => [field, field.value]));
  let unanswered = null; // A save that the server may have stored. Repeating it returns the new version.
  let saving = null;
  let timer;
  let isSubmitted = false;
  let isResubmitting = false;
  let isStopped = false;

  const fitsKeepalive = () => new Blob([...unsaved.values()]).size < MAX_KEEPALIVE_BYTES;
  const isChanged = (field) => field.value !== savedValues.get(field);
  const hasChanges = () => unsaved.size > 0 || [...controls].some(isChanged);
  const isPending = () => !isSubmitted && (hasChanges() || saving !== null);

  function showUnsaved() {
    const time = status.querySelector(".kept-at");
    if (time && hasChanges() && time.textContent !== labels.not_saved) time.textContent = labels.not_saved;
  }

  /** Take a new base only for what was saved. Any other field still shows the value from its old base. */
  function rebase(answer, sent) {
    const base = new URLSearchParams(form.elements.saved_recipient.value);
    const stored = new URLSearchParams(answer.querySelector("[name=saved_recipient]").value);
    for (const field of recipient) {
      if (!sent.has(field.name) || sent.get(field.name) === savedValues.get(field)) continue;
      base.set(field.name, stored.get(field.name));
      savedValues.set(field, sent.get(field.name));
    }
    form.elements.saved_recipient.value = base;
    for (const field of answer.querySelectorAll("[name^=began_], [name^=version_]")) {
      const text = field.name.replace(/^(began|version)_/, "text_");
      if (sent.has(text) || sent.has(`${text}_document`)) form.elements[field.name].value = field.value;
    }
    for (const [name, value] of sent) if (unsaved.get(name) === value) unsaved.delete(name);
  }

  async function send() {
    const body = copyHiddenFields(form, (name) => !/^(began|text)_/.test(name));
    const sent = (unanswered ??= new Map(unsaved));
    for (const [name, value] of sent) body.append(name, value);
    let failure = labels.save_failed;
    try {
      const options = { method: "POST", body, headers: { "HX-Request": "true" }, keepalive: fitsKeepalive() };
      const response = await fetch(form.action, options);
      const answer = new DOMParser().parseFromString(await response.text(), "text/html").getElementById("kept");
      if (response.status <= 500) unanswered = null; // A higher status is from a proxy.
      isStopped = response.status === 409; // Somebody else saved first. Pressing Save merges both texts.
      if (response.status === 401) failure = labels.signed_out;
      if (!answer || !(response.ok || isStopped)) throw new Error(response.statusText);
      if (response.ok) rebase(answer, sent);
      for (const field of answer.querySelectorAll("input")) field.replaceWith(form.elements[field.name]);
      status.replaceChildren(...answer.childNodes);
      showUnsaved();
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

  function reportChange(name, value) {
    unsaved.set(name, value);
    isSubmitted = false;
    showUnsaved();
    clearTimeout(timer);
    timer = setTimeout(save, DELAY_MS);
  }

  form.addEventListener("input", () => {
    isSubmitted = false;
    showUnsaved();
  });
  // An address waits for Save, which merges it. A half-typed name would count as another organisation.
  form.querySelector("#recipient")?.addEventListener("change", () => {
    if (recipient.some((field) => field.name.startsWith("block_") && isChanged(field))) return;
    for (const field of recipient) reportChange(field.name, field.value);
  });
  // A submission waits for a running or unanswered save, whose version it needs.
  form.addEventListener("submit", async (event) => {
    clearTimeout(timer);
    if (isResubmitting || !(saving || unanswered)) {
      isSubmitted = true;
      return;
    }
    event.preventDefault();
    isSubmitted = false;
    await save();
    isResubmitting = true;
    form.requestSubmit(event.submitter);
    isResubmitting = false;
  });
  document.getElementById("word-file")?.addEventListener("submit", async (event) => {
    if (!unsaved.size) return;
    event.preventDefault();
    if (await save()) event.target.submit(); // Otherwise the file would lack the latest changes.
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

  return reportChange;
}
