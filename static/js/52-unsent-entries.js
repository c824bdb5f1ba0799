// Send a form's unsent entries to the server before a link or another form leaves the page, so that they
// are there on return (portal/sending/views/unsent_entries.py).
const form = document.querySelector("form[data-keeps-entries]");
// The rule builder's buttons change the form on the server, without an input event.
let isChanged = form?.elements.threshold?.value === "custom";

async function keepThen(event, proceed) {
  event.preventDefault();
  const body = new URLSearchParams(new FormData(form));
  body.delete("form_id");
  await fetch(form.dataset.keepsEntries, { method: "POST", body }).catch(() => {});
  isChanged = false;
  proceed();
}

if (form) {
  form.addEventListener("input", () => (isChanged = true));
  document.addEventListener("click", (event) => {
    const link = event.target.closest("a[href]:not([target])");
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey;
    if (isChanged && link && !opensElsewhere) keepThen(event, () => link.click());
  });
  document.addEventListener("submit", (event) => {
    const { target, submitter } = event;
    if (isChanged && target !== form) keepThen(event, () => target.requestSubmit(submitter));
  });
}
