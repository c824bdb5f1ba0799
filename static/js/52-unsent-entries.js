// Send a form's unsent entries to the server when typing pauses, and before a link or another form leaves
// the page, so that they are there after a reload or on return (portal/web/unsent_forms.py).
const PAUSE_MS = 700;
const form = document.querySelector("form[data-keeps-entries]");
let isChanged = false;
let timer, controller;

// A late response would overwrite the session cookie that a newer request has set.
function cancel() {
  clearTimeout(timer);
  controller?.abort();
}

function schedule() {
  cancel();
  isChanged = true;
  timer = setTimeout(keep, PAUSE_MS);
}

async function keep() {
  cancel();
  controller = new AbortController();
  const url = new URL(form.dataset.keepsEntries, location.href);
  const body = new URLSearchParams(new FormData(form));
  if (form.querySelector("[data-starts-draft]")) {
    // There is no letter yet, so the form's ID identifies the entries.
    const page = new URL(location.href);
    for (const { searchParams } of [url, page]) searchParams.set("form_id", body.get("form_id"));
    history.replaceState(null, "", page);
  }
  body.delete("form_id");
  for (const { name } of form.querySelectorAll("[type=password]")) body.delete(name);
  const response = await fetch(url, { method: "POST", body, signal: controller.signal }).catch(() => {});
  if (response?.status === 204) isChanged = false;
}

async function keepThen(event, proceed) {
  event.preventDefault();
  await keep();
  isChanged = false;
  proceed();
}

if (form) {
  // The rule builder's buttons change the form on the server, without an input event.
  if (form.elements.threshold?.value === "custom") schedule();
  form.addEventListener("input", schedule);
  // The editor writes to a hidden field, and neither pasting nor its toolbar causes an input event.
  new MutationObserver((changes) => {
    if (changes.some(({ target }) => target.name?.endsWith("_document"))) schedule();
  }).observe(form, { subtree: true, attributeFilter: ["value"] });
  document.addEventListener("click", (event) => {
    const link = event.target.closest("a[href]:not([target])");
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey;
    if (isChanged && link && !link.isContentEditable && !opensElsewhere) keepThen(event, () => link.click());
  });
  document.addEventListener("submit", (event) => {
    const { target, submitter } = event;
    if (event.defaultPrevented || target.method === "dialog") return;
    if (target === form) {
      cancel();
      isChanged = false;
    } else if (isChanged) keepThen(event, () => target.requestSubmit(submitter));
  });
  // The browser asks before it discards entries that the server does not have yet.
  window.addEventListener("beforeunload", (event) => {
    if (!isChanged) return;
    keep();
    event.preventDefault();
  });
}
